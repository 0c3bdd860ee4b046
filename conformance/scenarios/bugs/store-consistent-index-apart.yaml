# The consistent index is committed, the member crashes, and the changes of the entry are never applied.
system: store
size: {crashes: 1}
bugs: [consistent_index_saved_apart]
expected: violated
property: revision_is_of_log
distinct:
  - {size: {}, states: 42}
bug:
  effect: the revision of a member no longer matches its log
  refused_by: {mvcc: stored_revision}
