# A message is lost and another one arrives twice.
system: raft
size: {members: 3, terms: 2, proposals: 1, drops: 1, duplicates: 1, messages: 3}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 1217641}
  - {size: {candidates: 2}, states: 343123}
