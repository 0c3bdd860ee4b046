# A member that has truncated an acknowledged entry becomes leader, and the old leader still commits that entry.
system: cluster
node: pysyncobj-0.3.17
size: {members: 3, terms: 2, candidates: 2, proposals: 3, heartbeats: 2, capacity: 5, command_bytes: 33000}
leaves_out: [acknowledged_entries_kept, commit_index_never_falls, leader_completeness]
expected: violated
property: state_machine_safety
distinct:
  - {size: {}, states: 2551736}
