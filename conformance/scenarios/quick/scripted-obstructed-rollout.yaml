# The name of a Deployment's ReplicaSet is taken. Later it is paused while the pods of an old one cannot be deleted.
system: scripted
options: {script: obstructed-rollout}
expected: holds
distinct:
  - {size: {}, states: 95, release: 1.34}
  - {size: {}, states: 97, since: 1.36}
