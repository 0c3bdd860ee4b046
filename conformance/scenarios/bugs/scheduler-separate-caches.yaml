# Two profiles do not observe each other's assumed pods.
system: control-plane
options: {cluster: two-profiles}
bugs: [separate_caches]
expected: violated
property: nodes_have_room
distinct:
  - {size: {}, states: 12, release: 1.36}
bug:
  effect: a node is given more pods than it has capacity for
  refused_by: {scheduling: assume.fits}
