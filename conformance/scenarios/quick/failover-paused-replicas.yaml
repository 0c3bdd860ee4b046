# A leader is paused and resumes, or a response is lost, while a user deletes a pod. The ReplicaSet returns to its replicas.
system: failover
size: {nodes: 1, deletions: 1}
options: {workload: replicaset, fault: "pause,apiserver"}
expected: holds
refines: [replica_set]
distinct:
  - {size: {}, states: 408, release: 1.34}
  - {size: {}, states: 375, since: 1.36}
