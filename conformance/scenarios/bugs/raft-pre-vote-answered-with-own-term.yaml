# The leader has restarted, and missed a term. The candidate ignores its pre-votes as outdated, again and again.
system: raft
size: {members: 2, terms: 3, candidates: 1, drops: 1, crashes: 1, messages: 1}
options: {endless_heartbeats: true, pre_vote: true, elected: true}
bugs: [pre_vote_answered_with_own_term]
refines: [raft]
expected: violated
property: raft.election_ends
distinct:
  - {size: {}, states: 343}
bug:
  effect: elections can go on forever without a winner
  refused_by: {raft: grant_pre_vote.requested}
