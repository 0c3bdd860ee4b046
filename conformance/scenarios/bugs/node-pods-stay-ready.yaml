# The node controller crashes after it has declared a node unreachable, and before it has marked the pods.
system: control-plane
options: {cluster: silent-node}
bugs: [pods_marked_once]
expected: violated
property: silent_pods_are_marked
distinct:
  - {size: {}, states: 452, release: 1.36}
bug:
  effect: the pods of an unreachable node are left marked as ready
