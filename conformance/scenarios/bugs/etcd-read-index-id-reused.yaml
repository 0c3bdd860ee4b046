# A follower sends two requests with the same id. Delayed parts of the first response confirm the second at a leader that was deposed
# since, and with it a read that arrived there after a write elsewhere.
system: etcd
size: {members: 3, terms: 3, proposals: 1, reads: 1, read_retries: 2, candidates: 1}
options: {unaware: true}
bugs: [read_index_id_reused, read_index_context_reused]
expected: violated
property: reads_are_linearizable
distinct:
  - {size: {}, states: 24818}
bug:
  effect: a read returns stale data
  reference: "etcd#20418, raft#397"
