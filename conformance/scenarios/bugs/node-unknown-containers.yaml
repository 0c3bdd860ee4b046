# The pod of a node that is taken for dead is removed while its containers run on.
system: control-plane
options: {cluster: dead-node}
bugs: [evicted_pods_forgotten]
expected: violated
property: running_pods_are_known
distinct:
  - {size: {}, states: 205, release: 1.36}
bug:
  effect: a pod whose containers still run is removed
