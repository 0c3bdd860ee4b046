# A CronJob is resumed after its deadline. Its Jobs fail, and another Job has the name of the next one that it replaces.
system: scripted
options: {script: late-cron-job}
expected: holds
distinct:
  - {size: {}, states: 45, since: 1.34}
