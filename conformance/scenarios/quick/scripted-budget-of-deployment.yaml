# A budget counts the replicas of a Deployment once, whose pods belong to two ReplicaSets. Then the Deployment is deleted.
system: scripted
options: {script: budget-of-deployment}
expected: holds
distinct:
  - {size: {}, states: 19, release: 1.34}
  - {size: {}, states: 19, release: 1.36}
  - {size: {}, states: 19, release: 1.37}
  - {size: {}, states: 19, release: mixed}
