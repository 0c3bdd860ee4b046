# A follower takes over a lower commit index from its leader.
system: cluster
node: pysyncobj-0.3.11
size: {members: 2, terms: 2, proposals: 2, capacity: 3, breaks: 1}
leaves_out: [own_term_committed]
expected: violated
property: commit_index_never_falls
distinct:
  - {size: {}, states: 7092}
bug:
  effect: the commit index of a follower falls
  reference: "pysyncobj#166"
  node: pysyncobj-0.3.12
