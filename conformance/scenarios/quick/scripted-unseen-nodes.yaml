# The controllers observe late that a taint is gone, that nodes exist, and that a pod is replaced. Reads fail meanwhile.
system: scripted
options: {script: unseen-nodes}
expected: holds
distinct:
  - {size: {}, states: 39, since: 1.34}
