# Everything that may happen to one watch: compaction, crash, snapshot, a broken stream.
system: watch
size: {members: 2, compactions: 1, crashes: 1, snapshots: 1, breaks: 1}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 503494}
