# A store is compacted before its backup and after it, and is restored: watchers are notified of both.
system: backup
size: {writes: 3, compactions: 1, bump: 4}
expected: holds
refines: [backup]
distinct:
  - {size: {}, states: 3581}
