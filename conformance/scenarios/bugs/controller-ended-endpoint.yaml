# A pod has failed, and its Service goes on publishing its address.
system: scripted
options: {script: unready-endpoints}
bugs: [ended_pods_published]
expected: violated
property: endpoints_are_ready_pods
distinct:
  - {size: {}, states: 14, release: 1.36}
bug:
  effect: a Service publishes the address of a failed pod
  refused_by: {endpoints: publish.has_not_ended}
