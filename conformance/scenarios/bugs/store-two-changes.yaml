# A transaction deletes a range and puts a key of it: one revision changes the key twice.
system: store
options: {open_ranges: true}
bugs: [open_range_not_seen]
expected: violated
property: one_change_of_a_key
distinct:
  - {size: {}, states: 152}
bug:
  effect: one revision changes a key twice
  refused_by: {mvcc: txn_put.once_in_transaction}
