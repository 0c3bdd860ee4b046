# Leaders crash at any point. Each process has its informers, queues and caches.
system: failover
size: {deletions: 1}
options: {prefers_informers: true}
expected: holds
distinct:
  - {size: {}, states: 834, release: 1.34}
  - {size: {}, states: 601, since: 1.36}
