# Leaders crash at any point, and others take over: every guarantee holds, and no hazard is reachable.
system: failover
size: {deletions: 1}
expected: holds
distinct:
  - {size: {}, states: 223}
