# A ReplicaSet meets an orphan, pods of others, and a pod that is taken away. Another is deleted while it adopts.
system: scripted
options: {script: adoption, races: true, delays: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 1000}
