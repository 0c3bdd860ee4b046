# A cache receives an old change again, and serves a deleted object.
system: control-plane
options: {cluster: repeated-changes}
bugs: [old_changes_taken_again]
expected: violated
property: lists_are_right
distinct:
  - {size: {}, states: 35, release: 1.36}
bug:
  effect: a list contains a deleted object
