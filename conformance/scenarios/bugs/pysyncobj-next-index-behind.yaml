# A successful response does not move the next index: the leader sends again what it knows the follower to have.
system: cluster
node: pysyncobj-0.3.11
size: {members: 2, terms: 2, proposals: 2, capacity: 3, breaks: 1}
leaves_out: [own_term_committed, commit_index_never_falls]
expected: violated
property: next_index_above_match_index
distinct:
  - {size: {}, states: 15208}
bug:
  effect: a leader is about to resend entries that a follower is known to have
  reference: "pysyncobj#167"
  node: pysyncobj-0.3.12
