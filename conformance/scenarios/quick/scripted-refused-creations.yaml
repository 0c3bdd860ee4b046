# A quota keeps rejecting what each workload creates. A CronJob must make room by itself, and the others are given room.
system: scripted
options: {script: refused-creations}
expected: holds
distinct:
  - {size: {}, states: 72, since: 1.34}
