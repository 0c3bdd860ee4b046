# Two reads in a cluster of two voters and a learner, whose responses must not count.
system: raft
size: {members: 3, learners: 1, terms: 1, reads: 2, messages: 3}
options: {elected: true}
expected: holds
refines: [raft, reads]
distinct:
  - {size: {}, states: 567}
