# A budget counts the replicas of a Deployment once, whose pods belong to two ReplicaSets. Then the Deployment is deleted.
system: scripted
options: {script: budget-of-deployment}
expected: holds
distinct:
  - {size: {}, states: 19, since: 1.34}
