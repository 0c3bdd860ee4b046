# A leader crashes at any point of a rolling update.
system: failover
options: {workload: deployment, fault: crash}
expected: holds
refines: [kubelets, scheduling, surge]
distinct:
  - {size: {}, states: 203}
