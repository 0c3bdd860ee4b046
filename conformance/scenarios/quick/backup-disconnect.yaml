# Watch streams break around a backup: without a restore and without a compaction, clients resume where they were.
system: backup
size: {writes: 3, disconnects: 1, bump: 4}
expected: holds
refines: [backup]
distinct:
  - {size: {}, states: 1816}
