# A node comes back, and the scheduler has forgotten the pods that run there.
system: control-plane
options: {cluster: returned-node}
bugs: [pods_forgotten_with_node]
expected: violated
property: memory_is_right
distinct:
  - {size: {}, states: 67, release: 1.36}
bug:
  effect: the scheduler has forgotten the pods of a node
  refused_by: {scheduling: forget.outcome_is_known}
