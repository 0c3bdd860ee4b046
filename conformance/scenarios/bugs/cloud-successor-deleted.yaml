# A node is deleted by name, and its successor is deleted instead.
system: control-plane
options: {cluster: renewed-instance}
bugs: [nodes_deleted_by_name]
expected: violated
property: successors_stay
distinct:
  - {size: {}, states: 40, release: 1.36}
bug:
  effect: a new node that has the name of a deleted one is deleted
  refused_by: {cloud: delete_node.uid_precondition}
