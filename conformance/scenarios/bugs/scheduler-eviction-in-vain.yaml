# A pod is evicted for one that cannot run on its node, since another one is terminating.
system: control-plane
options: {cluster: ending-pod}
bugs: [terminating_pods_leave_domains]
expected: violated
property: evicted_for_a_reason
distinct:
  - {size: {}, states: 15, release: 1.36}
bug:
  effect: a pod is preempted for one that cannot run in its place
