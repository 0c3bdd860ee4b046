# A configuration of its own makes the scheduler pack pods tightly. They must fit all the same.
system: scripted
options: {script: profiles, crashes: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 33, release: 1.34}
  - {size: {}, states: 33, release: 1.36}
  - {size: {}, states: 33, release: 1.37}
  - {size: {}, states: 33, release: mixed}
