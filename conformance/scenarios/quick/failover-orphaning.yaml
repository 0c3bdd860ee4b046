# A ReplicaSet is deleted with the policy Orphan, while a leader is paused or a response is lost. No garbage remains.
system: failover
size: {replicas: 1, nodes: 1}
options: {workload: orphan-deletion, fault: "pause,apiserver"}
expected: holds
refines: [ownership]
distinct:
  - {size: {}, states: 534, since: 1.34}
