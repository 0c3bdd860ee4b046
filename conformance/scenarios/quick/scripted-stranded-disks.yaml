# Disks of each mode for one node are wanted elsewhere. Their nodes are unreachable, one of them later out of service.
system: scripted
options: {script: stranded-disks}
expected: holds
distinct:
  - {size: {}, states: 81, since: 1.34}
