# A new leader's probe is lost. Heartbeats go on, and its first entry is never committed.
system: raft
size: {members: 2, terms: 2, candidates: 1, drops: 1, messages: 1}
options: {endless_heartbeats: true}
bugs: [lost_append_not_repeated]
refines: [raft]
expected: violated
property: raft.entries_commit
distinct:
  - {size: {}, states: 35}
bug:
  effect: an entry can stay uncommitted forever
