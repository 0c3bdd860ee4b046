# A leader crashes at any point, and another one takes over: no pod is lost, and there are never more than were requested.
system: failover
size: {deletions: 1}
options: {workload: replicaset}
expected: holds
distinct:
  - {size: {}, states: 171, release: 1.34}
  - {size: {}, states: 171, release: 1.36}
  - {size: {}, states: 171, release: 1.37}
  - {size: {}, states: 171, release: mixed}
