# One member crashes at any sync point, with a log that is truncated as soon as the backend has its entries.
system: etcd
size: {terms: 3, proposals: 1, crashes: 1, snapshot_count: 2, stepwise: 1}
expected: holds
refines: [mvcc]
distinct:
  - {size: {}, states: 177}
