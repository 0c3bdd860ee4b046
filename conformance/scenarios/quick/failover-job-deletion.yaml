# A user deletes a pod of a Job at any time, also after it has succeeded, and the leader crashes. Each success is counted.
system: failover
size: {nodes: 1, deletions: 1}
options: {workload: job, fault: crash}
expected: holds
refines: [job]
distinct:
  - {size: {}, states: 486, release: 1.34}
  - {size: {}, states: 459, since: 1.36}
