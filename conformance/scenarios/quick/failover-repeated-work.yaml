# The Job controller observes that a pod has lost its finalizer before it observes the status that counts it, and creates another.
# It does so only while a deleted pod keeps the Job from finishing. A controller that waits for its own writes prevents that.
system: failover
release: 1.34
size: {deletions: 1}
options: {workload: job, fault: none}
forbid: [repeated_work]
expected: violated
property: repeated_work
bug: {control: {fixes: awaits_own_writes}}
distinct:
  - {size: {}, states: 248, release: 1.34}
  - {size: {}, states: 242, since: 1.36, expected: holds}
