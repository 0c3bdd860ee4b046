# A compaction at the revision of a deletion: a watcher from there does not receive it.
system: store
size: {compactions: 1}
bugs: [tombstone_compacted]
expected: violated
property: history_is_kept
distinct:
  - {size: {}, states: 664}
bug:
  effect: a deletion that a watch still needs is missing from the history
  refused_by: {mvcc: compact_remove_tombstone.before_compact_revision}
