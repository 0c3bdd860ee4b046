# One revision deletes and puts a key, and a compaction at it removes the put: an acknowledged write is lost.
system: store
size: {compactions: 1}
options: {open_ranges: true, any_changes: true, any_history: true}
bugs: [open_range_not_seen, second_change_compacted]
expected: violated
property: reads_what_was_written
distinct:
  - {size: {}, states: 2454}
bug:
  effect: a read misses an acknowledged write
  reference: "etcd#22376"
  refused_by: {mvcc: txn_put.once_in_transaction}
