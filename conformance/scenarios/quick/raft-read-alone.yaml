# A single member serves a read without a round of heartbeats, and crashes at any moment.
system: raft
size: {members: 1, terms: 2, proposals: 1, reads: 1, crashes: 1, messages: 4}
expected: holds
refines: [raft, reads]
distinct:
  - {size: {}, states: 36}
