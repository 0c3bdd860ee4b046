# A leader crashes while a user scales a ReplicaSet.
# In Kubernetes 1.34, the next scheduler can start with a stale list.
system: failover
size: {scalings: 1}
options: {workload: replicaset, fault: crash}
expected: holds
refines: [kubelets, replica_set, scheduling]
distinct:
  - {size: {}, states: 201, release: 1.34}
  - {size: {}, states: 197, since: 1.36}
