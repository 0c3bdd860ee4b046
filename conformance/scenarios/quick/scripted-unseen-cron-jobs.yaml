# A CronJob that forbids concurrency cannot write its status, and observes its Job late. Other Jobs are not its own.
system: scripted
options: {script: unseen-cron-jobs}
expected: holds
distinct:
  - {size: {}, states: 51, since: 1.34}
  - {size: {}, states: 59, since: 1.37}
