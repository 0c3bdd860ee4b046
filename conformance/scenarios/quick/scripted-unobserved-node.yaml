# A node joins, and gets its route from another leader while the controller's watch lags.
system: scripted
options: {script: unobserved-node}
expected: holds
distinct:
  - {size: {}, states: 23, since: 1.34}
