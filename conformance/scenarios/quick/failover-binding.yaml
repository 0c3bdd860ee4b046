# Two pods are scheduled while a leader is paused or a response is lost. A node gets at most one pod too many.
system: failover
size: {replicas: 2, nodes: 2}
options: {workload: replicaset, fault: "pause,apiserver"}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 300, release: 1.34}
  - {size: {}, states: 298, since: 1.36}
