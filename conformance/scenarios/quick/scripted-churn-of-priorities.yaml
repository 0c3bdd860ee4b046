# Pods of three priorities come, change and go, and preempt each other, while nodes change.
system: scripted
options: {script: churn-of-priorities}
expected: holds
distinct:
  - {size: {}, states: 326, since: 1.34}
