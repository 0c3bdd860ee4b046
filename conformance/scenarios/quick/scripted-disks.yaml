# A pod moves to another node with its disk, while the old node is unreachable for a while. Another disk is not free.
system: scripted
options: {script: disks, delays: true, crashes: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 372, since: 1.34}
