# A Deployment gets minReadySeconds, which starts no rollout. Its ReplicaSet has that when it is enlarged.
system: scripted
options: {script: longer-wait}
expected: holds
distinct:
  - {size: {}, states: 28, since: 1.34}
