# Each controller of attachments observes one of its own writes late, in the script disks.
system: scripted
options: {script: disks, lags: true}
expected: holds
distinct:
  - {size: {}, states: 170, since: 1.34}
