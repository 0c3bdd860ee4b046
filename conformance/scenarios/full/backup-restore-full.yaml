# A backup is restored, the store is compacted, and a watch stream breaks, in every order.
system: backup
size: {writes: 3, compactions: 1, disconnects: 1, bump: 4}
expected: holds
refines: [backup]
distinct:
  - {size: {}, states: 8605}
