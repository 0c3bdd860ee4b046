# A crash during a compaction, when only the tombstone of a deleted key is left: the resumed compaction removes it, too.
system: store
size: {compactions: 1, crashes: 1}
bugs: [lone_tombstone_not_restored]
expected: violated
property: history_is_kept
distinct:
  - {size: {}, states: 1899}
bug:
  effect: a deletion that a watch still needs is missing from the history
  refused_by: {mvcc: compact_remove_tombstone.before_compact_revision}
