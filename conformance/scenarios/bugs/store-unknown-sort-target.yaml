# A range with an unknown sort target makes the server panic.
system: store
options: {unknown_sort: true}
bugs: [unknown_sort_target_accepted]
expected: violated
property: no_panic
distinct:
  - {size: {}, states: 5}
bug:
  effect: a member panics
