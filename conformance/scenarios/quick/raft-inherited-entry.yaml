# A new leader has an uncommitted entry of an earlier term, and sends one entry at a time.
system: raft
size: {members: 3, terms: 2, heartbeats: 1, page_bytes: 1, candidates: 1, messages: 4}
options: {elected: true, opening: inherited}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 29987}
