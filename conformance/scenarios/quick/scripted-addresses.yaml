# Services compete for a cluster IP and a node port, also when one is changed or deleted.
system: scripted
options: {script: addresses, races: true}
expected: holds
distinct:
  - {size: {}, states: 225, release: 1.34}
  - {size: {}, states: 225, release: 1.36}
  - {size: {}, states: 225, release: 1.37}
  - {size: {}, states: 225, release: mixed}
