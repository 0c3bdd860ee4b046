# Term and vote are not in the journal: a voter that restarts votes once more in the same term.
system: cluster
node: pysyncobj-0.3.14
size: {members: 3, terms: 1, restarts: 2, capacity: 2}
leaves_out: [term_never_falls, votes_once]
expected: violated
property: election_safety
distinct:
  - {size: {}, states: 4272}
bug:
  effect: a second leader is elected in the same term
  reference: "pysyncobj#202"
  node: pysyncobj-0.3.17
