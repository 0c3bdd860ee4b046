# A Deployment with two replicas is updated, so that maxSurge must count an old pod which is not available.
system: failover
size: {replicas: 2, nodes: 2}
options: {workload: deployment, fault: none}
expected: holds
refines: [surge]
distinct:
  - {size: {}, states: 410, release: 1.34}
  - {size: {}, states: 358, since: 1.36}
