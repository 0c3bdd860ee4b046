# A read that was confirmed and is requested again at the deposed leader is confirmed by earlier acknowledgements, and with it
# the later one that waits there.
system: raft
size: {members: 3, terms: 2, reads: 2, read_retries: 1, candidates: 1, messages: 4}
options: {elected: true, unaware: true}
bugs: [read_index_context_reused]
expected: violated
property: reads_are_linearizable
distinct:
  - {size: {}, states: 106419}
bug:
  effect: a read returns stale data
  refused_by: {reads: send_heartbeat.given_number}
