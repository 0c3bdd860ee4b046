# A learner is promoted and a voter demoted, at members that apply late. One of them campaigns meanwhile.
system: raft
size: {members: 3, learners: 1, terms: 2, changes: 2, slow_applies: 3, candidates: 1, messages: 2}
options: {elected: true, promote: true, demote: true}
expected: holds
refines: [membership]
distinct:
  - {size: {}, states: 9876}
