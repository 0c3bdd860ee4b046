# A crash before the end of a compaction that has removed the last records, tombstone included: the revision is that of the
# remaining ones.
system: store
size: {compactions: 1, crashes: 1}
options: {any_history: true}
bugs: [tombstone_compacted, scheduled_compaction_forgotten]
expected: violated
property: revision_is_of_log
distinct:
  - {size: {}, states: 1896}
bug:
  effect: the revision of a member no longer matches its log
  reference: "etcd#17780"
  refused_by: {mvcc: restart.scheduled_compaction}
