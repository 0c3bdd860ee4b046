# A leader crashes at any point, and another one takes over: no pod is lost, and there are never more than were requested.
system: failover
size: {deletions: 1}
options: {workload: replicaset}
expected: holds
distinct:
  - {size: {}, states: 171, since: 1.34}
