# The load of an autoscaled ReplicaSet rises beyond maxReplicas and falls below minReplicas, by several metrics.
system: scripted
options: {script: autoscaling}
expected: holds
distinct:
  - {size: {}, states: 92}
