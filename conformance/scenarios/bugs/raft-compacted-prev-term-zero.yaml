# A throttled leader sends an empty append behind a compacted entry with term 0; an empty follower finds that it matches.
system: raft
size: {members: 3, terms: 1, proposals: 3, compactions: 1, heartbeats: 1, window: 1, messages: 3}
options: {elected: true}
bugs: [compacted_prev_term_zero]
expected: violated
property: no_panic
distinct:
  - {size: {}, states: 10077}
bug:
  effect: a member panics
  refused_by: {raft: send_append.previous}
