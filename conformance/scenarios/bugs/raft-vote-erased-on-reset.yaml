# A voter forgets its vote when it learns of the winner as a pre-candidate, forgets the leader, and votes again. PreVote is
# enabled by a restart, so the first two candidates need none.
system: raft
size: {members: 3, terms: 2, crashes: 1, fragile: 1, messages: 4}
options: {pre_vote: true, pre_vote_rollout: true, forget_leader: true}
bugs: [vote_erased_on_reset]
expected: violated
property: election_safety
distinct:
  - {size: {}, states: 38315}
bug:
  effect: a second leader is elected in the same term
  refused_by: {raft: voted}
