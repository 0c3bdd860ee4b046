# A leader crashes at any point of a rolling update.
system: failover
options: {workload: deployment, fault: crash}
expected: holds
refines: [kubelets, scheduling, surge]
distinct:
  - {size: {}, states: 341, release: 1.34}
  - {size: {}, states: 310, since: 1.36}
