# A machine breaks down, runs short of memory, shrinks and is cut off. Others declare it silent, and delete its Lease.
system: scripted
options: {script: heartbeats}
expected: holds
distinct:
  - {size: {}, states: 43, since: 1.34}
