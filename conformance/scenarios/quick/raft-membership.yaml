# A learner is promoted, or replaces a voter in a joint change that the leader leaves automatically.
system: raft
size: {members: 3, learners: 1, terms: 2, proposals: 1, changes: 2, messages: 3}
options: {promote: true, replace: true, elected: true}
expected: holds
refines: [membership]
distinct:
  - {size: {}, states: 76089}
