# A pod is changed while it is being bound, and gets a second node.
system: control-plane
options: {cluster: changed-pod}
bugs: [assumed_pods_queued]
expected: violated
property: nodes_have_room
distinct:
  - {size: {}, states: 305, release: 1.36}
bug:
  effect: a node is given more pods than it has capacity for
  refused_by: {scheduling: assume.not_assumed}
