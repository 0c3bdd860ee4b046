# A member campaigns while a received snapshot waits to be stored.
system: raft
size: {members: 3, terms: 2, proposals: 1, compactions: 1, drops: 1, slow_writes: 1, candidates: 1, messages: 3}
options: {elected: true}
bugs: [campaign_with_pending_snapshot]
expected: violated
property: no_panic
distinct:
  - {size: {}, states: 4541}
bug:
  effect: a member panics
