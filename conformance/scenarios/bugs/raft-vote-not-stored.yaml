# A voter restarts without its vote, while a candidate relies on it.
system: raft
size: {members: 4, terms: 1, crashes: 1, candidates: 2, messages: 4}
bugs: [vote_not_stored]
expected: violated
property: votes_are_kept
distinct:
  - {size: {}, states: 100}
bug:
  effect: a member forgets its vote
  refused_by: {raft: voted}
