# Elections and the replication of a proposal, in every order.
system: raft
size: {members: 3, terms: 2, proposals: 1, messages: 3}
expected: holds
refines: [raft, membership]
distinct:
  - {size: {}, states: 34921}
  - {size: {candidates: 2}, states: 11111}
