# A follower erases entries, without restarts or losses, and another entry is committed at the same index.
system: cluster
node: raftos-0.2.6
size: {members: 3, terms: 2, candidates: 2, proposals: 2, messages: 4}
leaves_out: [votes_once, no_panic, acknowledged_entries_kept, match_index_never_falls, next_index_above_match_index, leader_completeness]
expected: violated
property: state_machine_safety
distinct:
  - {size: {}, states: 1864693}
