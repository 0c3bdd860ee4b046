# Two profiles do not observe each other's assumed pods.
system: control-plane
options: {cluster: two-profiles}
bugs: [separate_caches]
expected: violated
property: nodes_have_room
distinct:
  - {size: {}, states: 12}
bug: {refused_by: {scheduling: assume.fits}}
