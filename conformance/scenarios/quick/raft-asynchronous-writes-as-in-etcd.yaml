# A candidate requests votes before its asynchronous write ends, as in etcd-io/raft v3.7.0, and a crash loses that write.
system: raft
size: {members: 3, terms: 3, proposals: 1, crashes: 1, slow_writes: 1, candidates: 1, fragile: 1, messages: 3}
options: {elected: true}
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 42254}
