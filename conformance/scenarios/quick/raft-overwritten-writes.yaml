# A member that writes slowly gets the entries of two leaders, campaigns, and crashes with unwritten data.
system: raft
size: {members: 3, terms: 2, proposals: 1, crashes: 1, slow_writes: 1, slow_answers: 1, candidates: 2, fragile: 1, messages: 2}
options: {elected: true, vote_request_after_write: true}
expected: holds
refines: [membership]
distinct:
  - {size: {}, states: 12002}
