# Services compete for a cluster IP and a node port, also when one is changed or deleted.
system: scripted
options: {script: addresses, races: true}
expected: holds
distinct:
  - {size: {}, states: 233, since: 1.34}
