# A watch of a future revision survives a snapshot, and requests progress too early.
system: watch
size: {members: 2, start: 4, snapshots: 1, progress: 1}
options: {delivery: true}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 426}
