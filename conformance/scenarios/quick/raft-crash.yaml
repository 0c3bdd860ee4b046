# A member crashes and restarts at any moment.
system: raft
size: {members: 3, terms: 2, proposals: 1, crashes: 1, messages: 3}
expected: holds
refines: [raft, membership]
distinct:
  - {size: {}, states: 230804}
  - {size: {candidates: 2, fragile: 1}, states: 51396}
