# A ReplicationController grows and shrinks.
system: scripted
options: {script: replication, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 59, release: 1.34}
  - {size: {}, states: 59, release: 1.36}
  - {size: {}, states: 59, release: 1.37}
  - {size: {}, states: 59, release: mixed}
