# A full cache accepts a watch from a version that it has forgotten, and changes are missed.
system: control-plane
options: {cluster: short-history}
bugs: [forgotten_changes_not_noted]
expected: violated
property: nothing_missed
distinct:
  - {size: {}, states: 34, release: 1.36}
bug:
  effect: a watch misses a change
