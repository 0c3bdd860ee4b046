# A Deployment with the strategy Recreate waits for an old pod of which it knows only by the status of its ReplicaSet.
system: scripted
options: {script: unseen-old-pod}
expected: holds
distinct:
  - {size: {}, states: 20, since: 1.34}
