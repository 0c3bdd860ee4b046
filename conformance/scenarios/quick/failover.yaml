# Masters crash at any point, and others go on: no pod is lost, and nobody sees more than was requested.
system: failover
size: {deletions: 1}
expected: holds
distinct:
  - {size: {}, states: 601}
