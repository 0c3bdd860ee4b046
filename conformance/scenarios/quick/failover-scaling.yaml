# A leader crashes while a user scales a ReplicaSet.
system: failover
size: {scalings: 1}
options: {workload: replicaset, fault: crash}
expected: holds
refines: [kubelets, replica_set, scheduling]
distinct:
  - {size: {}, states: 197}
