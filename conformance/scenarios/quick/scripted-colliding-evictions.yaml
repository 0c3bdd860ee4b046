# Evictions compete for what a budget allows, while it is changed and deleted.
system: scripted
options: {script: colliding-evictions}
expected: holds
distinct:
  - {size: {}, states: 36, since: 1.34}
