# One of three members campaigns, and replicates a proposal, in every order.
system: raft
size: {members: 3, terms: 2, proposals: 1, candidates: 1, messages: 3}
expected: holds
refines: [raft, membership]
distinct:
  - {size: {}, states: 1272}
