# The response to a binding is lost, and the next pod gets the same capacity.
system: control-plane
options: {cluster: unknown-binding}
bugs: [unknown_binding_forgotten]
expected: violated
property: nodes_have_room
distinct:
  - {size: {}, states: 49, release: 1.36}
bug:
  effect: a node is given more pods than it has capacity for
  refused_by: {scheduling: forget.outcome_is_known}
