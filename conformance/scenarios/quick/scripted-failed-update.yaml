# Requests of a StatefulSet fail during an update, and are retried.
system: scripted
options: {script: parallel-update, errors: true}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 35, since: 1.34}
  - {size: {}, states: 76, since: 1.37}
