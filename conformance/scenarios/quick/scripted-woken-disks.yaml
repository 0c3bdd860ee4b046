# A claim precedes its volume, an attachment is deleted, and a disk waits for a node that is not ready.
system: scripted
options: {script: woken-disks}
expected: holds
distinct:
  - {size: {}, states: 63, since: 1.34}
