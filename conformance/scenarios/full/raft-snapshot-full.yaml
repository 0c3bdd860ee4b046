# Snapshots while a learner replaces a voter.
system: raft
size: {members: 3, learners: 1, terms: 2, proposals: 1, heartbeats: 1, compactions: 2, changes: 1, drops: 1, messages: 3}
options: {replace: true, report_snapshots: true, elected: true}
expected: holds
distinct:
  - {size: {}, states: 3468016}
