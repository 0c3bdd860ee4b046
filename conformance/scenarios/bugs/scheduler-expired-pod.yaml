# The event about a binding is delayed, and the next pod gets the same capacity.
system: control-plane
options: {cluster: late-binding}
bugs: [assumed_pods_expire]
expected: violated
property: nodes_have_room
distinct:
  - {size: {}, states: 19, release: 1.36}
bug:
  effect: a node is given more pods than it has capacity for
  refused_by: {scheduling: forget.outcome_is_known}
