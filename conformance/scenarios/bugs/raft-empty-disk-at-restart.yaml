# A voter restarts with an empty disk under its old id.
system: raft
size: {members: 3, terms: 1, crashes: 1, candidates: 2, messages: 4}
bugs: [empty_disk_at_restart]
expected: violated
property: election_safety
distinct:
  - {size: {}, states: 7856}
bug:
  effect: a second leader is elected in the same term
  refused_by: {raft: current}
