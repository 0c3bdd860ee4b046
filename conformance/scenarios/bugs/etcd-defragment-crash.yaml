# Defragmentation commits the changes of an entry without the consistent index: after a crash the entry is applied again.
system: etcd
size: {proposals: 1, defragments: 1, crashes: 1, stepwise: 1}
bugs: [defragment_without_consistent_index]
expected: violated
property: applied_once
distinct:
  - {size: {}, states: 49}
bug:
  effect: a member applies an entry twice
  reference: "etcd#14685"
  refused_by: {mvcc: stored_revision}
