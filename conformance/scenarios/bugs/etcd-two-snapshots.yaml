# A second snapshot arrives while the first is installed, whose file is released.
system: etcd
size: {members: 2, learners: 1, proposals: 1, heartbeats: 2, reports: 1, messages: 2, snapshot_count: 1, stepwise: 1}
bugs: [snapshot_file_released_early]
expected: violated
property: no_panic
distinct:
  - {size: {}, states: 730}
bug:
  effect: a member panics
  reference: "etcd#18055"
