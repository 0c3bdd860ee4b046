# A member restarts without an entry that it has acknowledged, and the leader relies on it.
system: raft
size: {members: 3, terms: 2, proposals: 1, crashes: 1, fragile: 2, messages: 4}
options: {elected: true}
bugs: [last_entries_lost_at_restart]
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 7712}
bug:
  effect: a leader lacks a committed entry
  refused_by: {raft: log}
