# The Job of a CronJob that forbids concurrency outlasts a period. Then the CronJob replaces Jobs, and is suspended.
system: scripted
options: {script: cron-job, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 419, since: 1.34}
  - {size: {}, states: 440, since: 1.37}
