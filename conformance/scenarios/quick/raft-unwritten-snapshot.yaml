# A former leader gets a snapshot, and times out before it has written it.
system: raft
size: {members: 3, terms: 3, heartbeats: 1, compactions: 1, slow_writes: 3, candidates: 1, messages: 3}
options: {elected: true, opening: diverged, comeback: true, vote_request_after_write: true}
expected: holds
distinct:
  - {size: {}, states: 15270}
