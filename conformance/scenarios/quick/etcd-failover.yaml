# Of three members, another one becomes leader at any moment of a write.
system: etcd
size: {members: 3, terms: 3, proposals: 1, candidates: 1, messages: 3}
expected: holds
refines: [mvcc, raft]
distinct:
  - {size: {}, states: 2795}
