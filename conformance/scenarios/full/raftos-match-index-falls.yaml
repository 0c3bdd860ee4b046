# A leader takes over a lower match index from a response that was overtaken (raftos#25).
system: cluster
node: raftos-0.2.6
size: {members: 3, terms: 1, candidates: 1, proposals: 1, messages: 4}
leaves_out: [votes_once, acknowledged_entries_kept]
expected: violated
property: match_index_never_falls
distinct:
  - {size: {}, states: 1036}
