# A leader takes over a lower match index from a response that was overtaken.
system: cluster
node: pysyncobj-0.3.11
size: {members: 2, terms: 2, proposals: 2, capacity: 3, breaks: 1}
leaves_out: [own_term_committed, commit_index_never_falls, next_index_above_match_index]
expected: violated
property: match_index_never_falls
distinct:
  - {size: {}, states: 66308}
bug:
  effect: a leader lowers the match index of a follower
  reference: "pysyncobj#167"
  node: pysyncobj-0.3.12
