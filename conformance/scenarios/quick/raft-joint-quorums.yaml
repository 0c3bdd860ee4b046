# An election, commits and a crash in a joint membership, whose incoming half is member 1 alone.
system: raft
size: {members: 3, leaving: 2, terms: 2, heartbeats: 1, crashes: 1, candidates: 1, fragile: 1, messages: 4}
options: {elected: true}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 7901}
