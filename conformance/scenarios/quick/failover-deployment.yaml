# A leader crashes at any point of a rolling update.
system: failover
options: {workload: deployment, fault: crash}
expected: holds
distinct:
  - {size: {}, states: 398}
