# The leader crashes between creating a Job and listing it in the CronJob, and the next one fails to adopt it.
# Adoption would prevent that.
system: failover
options: {workload: cronjob, fault: crash}
forbid: [unexpected_job]
expected: violated
property: unexpected_job
bug: {reference: "k/k#136918", control: {fixes: adopts_existing_jobs}}
distinct:
  - {size: {}, states: 9, since: 1.34}
  - {size: {}, states: 1075, since: 1.37, expected: holds}
