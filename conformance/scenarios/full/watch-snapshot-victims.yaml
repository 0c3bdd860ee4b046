# Two watches on a stream with capacity for one response, through a snapshot and a compaction.
system: watch
size: {members: 2, watches: 2, compactions: 1, snapshots: 1}
options: {mixed: true}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 54420}
