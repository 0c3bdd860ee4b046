# A member that lags behind gets the store of the other one, compacted or not; its streams continue.
system: watch
size: {members: 2, compactions: 1, snapshots: 1}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 9118}
