# The Job controller names a resourceVersion in each status that it writes.
system: scripted
options: {script: starting-job}
expected: holds
distinct:
  - {size: {}, states: 6, since: 1.34}
