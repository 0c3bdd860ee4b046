# The scheduler forgets the pods of a node that is deleted and created again, and gives their processor and port to another pod.
system: scripted
options: {script: returning-node}
bugs: [pods_forgotten_with_node]
expected: violated
property: capacity_is_kept
distinct:
  - {size: {}, states: 14, release: 1.36}
bug:
  effect: a pod is bound to a node that has no capacity for it
  refused_by: {filters: forget.is_not_bound, conditional_binding: request.names_version}
