# A leader crashes at any point of a rolling update.
system: failover
options: {workload: deployment, fault: crash}
expected: holds
refines: [kubelets, scheduling, surge]
distinct:
  - {size: {}, states: 203, release: 1.34}
  - {size: {}, states: 196, release: 1.36}
  - {size: {}, states: 196, release: 1.37}
  - {size: {}, states: 203, release: mixed}
