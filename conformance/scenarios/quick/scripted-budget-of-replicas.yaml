# Budgets with percentages count the replicas of a ReplicaSet. One is tightened just before an eviction.
system: scripted
options: {script: budget-of-replicas, delays: true}
expected: holds
distinct:
  - {size: {}, states: 89, since: 1.34}
