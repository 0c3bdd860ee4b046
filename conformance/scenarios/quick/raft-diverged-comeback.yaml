# A former leader with a longer but older log is repaired, or campaigns again.
system: raft
size: {members: 3, terms: 3, proposals: 1, heartbeats: 1, candidates: 1, messages: 4}
options: {elected: true, opening: diverged, comeback: true}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 21013}
