# A configuration of its own makes the scheduler pack pods tightly. They must fit all the same.
system: scripted
options: {script: profiles, crashes: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 33, since: 1.34}
