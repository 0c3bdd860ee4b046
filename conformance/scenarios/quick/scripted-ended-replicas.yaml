# One pod of a ReplicaSet fails, and then another succeeds. Each is replaced, although nothing else changes.
system: scripted
options: {script: ended-replicas}
expected: holds
distinct:
  - {size: {}, states: 13, since: 1.34}
