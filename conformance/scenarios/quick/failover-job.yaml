# etcd changes its leader while a Job runs, so that the outcome of a write is unknown.
system: failover
options: {workload: job, fault: etcd-leader}
expected: holds
refines: [kubelets]
distinct:
  - {size: {}, states: 122, release: 1.34}
  - {size: {}, states: 117, since: 1.36}
