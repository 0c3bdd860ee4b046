# The controller manager crashes between any two of the writes that count a pod of a Job.
# This controller waits for its own writes, as that of 1.36 does: see failover-repeated-work.
system: failover
options: {workload: job, fault: crash, fixes: awaits_own_writes}
expected: holds
refines: [job, kubelets, scheduling]
distinct:
  - {size: {}, states: 57, since: 1.34}
