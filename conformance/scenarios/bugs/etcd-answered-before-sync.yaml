# A cluster of one responds before its entry is synced, and crashes.
system: etcd
size: {proposals: 1, crashes: 1, stepwise: 1}
bugs: [single_member_answers_before_sync]
expected: violated
property: acknowledged_writes_are_durable
distinct:
  - {size: {}, states: 6}
bug:
  effect: a write that a crash would lose is acknowledged
  reference: "etcd#14370"
