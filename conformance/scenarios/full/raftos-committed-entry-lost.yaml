# A follower erases entries, without restarts or losses, and the next leader does not have what was committed.
system: cluster
node: raftos-0.2.6
size: {members: 3, terms: 2, candidates: 2, proposals: 1, messages: 4}
leaves_out: [votes_once, no_panic, acknowledged_entries_kept, match_index_never_falls, next_index_above_match_index]
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 115645}
