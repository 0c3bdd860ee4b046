# Leaders crash at any point. Without a workload, each process has its informers, queues and caches.
system: failover
size: {deletions: 1}
expected: holds
distinct:
  - {size: {}, states: 814}
