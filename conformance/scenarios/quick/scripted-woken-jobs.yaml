# With batched events, a Job backs off, passes its deadline and expires. The Jobs of a CronJob are deleted or rejected.
system: scripted
options: {script: woken-jobs}
expected: holds
distinct:
  - {size: {}, states: 78, since: 1.34}
