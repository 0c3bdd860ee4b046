# A vote is sent before it is written; after a crash it is granted again.
system: raft
size: {members: 3, terms: 1, crashes: 1, fragile: 1, slow_writes: 1, messages: 4}
options: {vote_request_after_write: true}
bugs: [sent_before_written]
expected: violated
property: election_safety
distinct:
  - {size: {}, states: 19479}
bug:
  effect: a second leader is elected in the same term
  refused_by: {membership: send_vote.written}
