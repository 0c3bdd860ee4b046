# A member that does not know of its promotion rejects a vote request, and the leader has stopped.
system: raft
size: {members: 3, learners: 1, terms: 3, changes: 1, stops: 1, messages: 3}
options: {promote: true, elected: true, recovery: true}
bugs: [learner_refuses_votes]
expected: violated
property: commits_again
distinct:
  - {size: {}, states: 38568}
bug:
  effect: a running majority can no longer commit anything
