# A CronJob that forbids concurrency cannot write its status, and observes its Job late. Other Jobs are not its own.
system: scripted
options: {script: unseen-cron-jobs}
expected: holds
distinct:
  - {size: {}, states: 51, release: 1.34}
  - {size: {}, states: 51, release: 1.36}
  - {size: {}, states: 59, release: 1.37}
  - {size: {}, states: 51, release: mixed}
