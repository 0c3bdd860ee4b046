# A transaction reads a compacted revision: it is rejected where its client waits, and applied elsewhere.
system: store
size: {members: 2, compactions: 1}
options: {past_reads: true}
bugs: [ranges_dropped_where_nobody_waits]
expected: violated
property: revision_is_of_log
distinct:
  - {size: {}, states: 4164}
bug:
  effect: the revision of a member no longer matches its log
  refused_by: {mvcc: changed}
