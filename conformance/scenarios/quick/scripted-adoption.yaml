# A ReplicaSet meets an orphan, pods of others, and a pod that is taken away. Others are deleted or replaced as they adopt.
system: scripted
options: {script: adoption, races: true, delays: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 1370, since: 1.34}
