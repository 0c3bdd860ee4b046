# A node joins, and gets its route from another leader while the controller's watch lags.
system: scripted
options: {script: unobserved-node}
expected: holds
distinct:
  - {size: {}, states: 23, release: 1.34}
  - {size: {}, states: 23, release: 1.36}
  - {size: {}, states: 23, release: 1.37}
  - {size: {}, states: 23, release: mixed}
