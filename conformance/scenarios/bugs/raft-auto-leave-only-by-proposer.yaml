# The leader that has proposed a joint membership is deposed, and no successor ever leaves it.
system: raft
size: {members: 3, learners: 1, terms: 3, changes: 1, heartbeats: 1, messages: 3}
options: {replace: true, elected: true, recovery: true}
bugs: [auto_leave_only_by_proposer]
expected: violated
property: joint_is_left
distinct:
  - {size: {}, states: 31202}
bug:
  effect: the cluster is stuck in a joint membership
