# A Deployment with the strategy Recreate waits for an old pod of which it knows only by the status of its ReplicaSet.
system: scripted
options: {script: unseen-old-pod}
expected: holds
distinct:
  - {size: {}, states: 20, release: 1.34}
  - {size: {}, states: 20, release: 1.36}
  - {size: {}, states: 20, release: 1.37}
  - {size: {}, states: 20, release: mixed}
