# The load of an autoscaled ReplicaSet rises beyond maxReplicas and falls below minReplicas, by several metrics.
system: scripted
options: {script: autoscaling}
expected: holds
distinct:
  - {size: {}, states: 90, release: 1.34}
  - {size: {}, states: 92, since: 1.36}
