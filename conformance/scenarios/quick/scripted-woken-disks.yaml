# A claim precedes its volume, an attachment is deleted, and a disk waits for its node to unmount it.
system: scripted
options: {script: woken-disks}
expected: holds
distinct:
  - {size: {}, states: 73, since: 1.34}
