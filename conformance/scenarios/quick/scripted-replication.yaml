# A ReplicationController grows and shrinks.
system: scripted
options: {script: replication, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 59, since: 1.34}
