# Pods of three priorities come, change and go, and preempt each other, while nodes change.
system: scripted
options: {script: churn-of-priorities}
expected: holds
distinct:
  - {size: {}, states: 326, release: 1.34}
  - {size: {}, states: 326, release: 1.36}
  - {size: {}, states: 326, release: 1.37}
  - {size: {}, states: 326, release: mixed}
