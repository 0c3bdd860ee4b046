# A pod is evicted for one that wants its port, which a third pod has, too.
system: control-plane
options: {cluster: shared-port}
bugs: [shared_ports_freed]
expected: violated
property: evicted_for_a_reason
distinct:
  - {size: {}, states: 11, release: 1.36}
bug:
  effect: a pod is preempted for one that cannot run in its place
