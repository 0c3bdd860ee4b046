# While PreVote is rolled out, a member of a higher term with the shorter log ignores the only one that can be elected.
system: raft
size: {members: 2, terms: 4, crashes: 1, fragile: 1, messages: 1}
options: {pre_vote: true, pre_vote_rollout: true, endless_heartbeats: true, lossy: true, recovery: true}
bugs: [lower_term_pre_vote_ignored]
expected: violated
property: commits_again
distinct:
  - {size: {}, states: 12942}
bug:
  effect: a running majority can no longer commit anything
