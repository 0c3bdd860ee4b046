# A new leader serves a read before it has committed an entry of its term, and does not know its predecessor's last commit.
system: raft
size: {members: 3, terms: 2, proposals: 1, reads: 1, candidates: 1, messages: 4}
options: {elected: true}
bugs: [read_index_before_own_commit]
expected: violated
property: reads_are_linearizable
distinct:
  - {size: {}, states: 61803}
bug:
  effect: a read returns stale data
  refused_by: {reads: receive_read.committed_in_own_term}
