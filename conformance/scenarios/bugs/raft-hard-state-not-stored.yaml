# A voter restarts without term and vote, and gives both candidates of the term a majority.
system: raft
size: {members: 3, terms: 1, crashes: 1, candidates: 2, messages: 4}
bugs: [hard_state_not_stored]
expected: violated
property: election_safety
distinct:
  - {size: {}, states: 7400}
bug:
  effect: a second leader is elected in the same term
  refused_by: {raft: current}
