# A leader is paused, and the store rejects its writes once another one has taken over. Kubernetes has no such fencing.
system: failover
size: {deletions: 1}
options: {workload: replicaset, fault: pause, fixes: fencing}
expected: holds
refines: [api, election, control_plane]
distinct:
  - {size: {}, states: 187, since: 1.34}
