# The leader crashes between creating a Job and listing it in the CronJob, so Forbid lets the next Job start.
# Only a leader that completes both writes prevents that.
system: failover
options: {workload: cronjob, fault: crash}
forbid: [concurrent_jobs]
expected: violated
property: concurrent_jobs
bug: {reference: "k/k#93370", control: {fault: none}}
distinct:
  - {size: {}, states: 91, since: 1.34}
