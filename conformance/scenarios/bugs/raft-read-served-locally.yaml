# A read is served from local state.
system: raft
size: {members: 3, terms: 1, proposals: 1, reads: 1, messages: 4}
options: {elected: true}
bugs: [read_served_locally]
expected: violated
property: reads_are_linearizable
distinct:
  - {size: {}, states: 22}
bug:
  effect: a read returns stale data
  refused_by: {reads: serve_read.answered}
