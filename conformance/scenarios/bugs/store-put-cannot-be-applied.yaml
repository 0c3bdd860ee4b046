# A transaction deletes a range and puts a key of it with its old value: every member that applies it panics.
system: store
options: {keep_values: true}
bugs: [open_range_not_seen, previous_looked_up_before_txn]
expected: violated
property: no_panic
distinct:
  - {size: {}, states: 152}
bug:
  effect: a member panics
  reference: "found here"
