# A former leader has a longer log that conflicts with the snapshots of the new one. A message arrives twice.
system: raft
size: {members: 3, terms: 2, proposals: 1, heartbeats: 2, compactions: 2, duplicates: 1, candidates: 1, messages: 4}
options: {elected: true, opening: diverged, report_snapshots: true}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 698355}
