# A cluster of one serves a read before it knows what it had committed before its restart: Raft confirms reads of a single voter
# immediately.
system: etcd
size: {terms: 3, proposals: 1, reads: 1, crashes: 1, stepwise: 1}
options: {serves_at_once: true}
expected: violated
property: reads_are_linearizable
distinct:
  - {size: {}, states: 767}
bug:
  effect: a read returns stale data
  reference: "raft#105"
  control: {serves_at_once: false}
  refused_by: {mvcc: tell_revision.log_is_replayed}
