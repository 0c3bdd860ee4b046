# The controller manager crashes between any two of the writes that count a pod of a Job.
system: failover
options: {workload: job, fault: crash}
expected: holds
refines: [job, kubelets, scheduling]
distinct:
  - {size: {}, states: 76}
