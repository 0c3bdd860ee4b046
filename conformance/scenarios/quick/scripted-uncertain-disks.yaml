# A pod waits for the disk of another node. If the detachment fails or is interrupted, both nodes get an attachment.
system: scripted
options: {script: uncertain-disks, crashes: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 196, since: 1.34}
