# A leader commits with the acknowledgement of a learner.
system: raft
size: {members: 3, learners: 1, terms: 1, proposals: 1, messages: 4}
options: {elected: true}
bugs: [learner_counted_as_voter]
expected: violated
property: commit_quorum
distinct:
  - {size: {}, states: 7}
bug:
  effect: a leader commits an entry that no majority of the voters has
  refused_by: {raft: advance_commit.quorum_of_acks}
