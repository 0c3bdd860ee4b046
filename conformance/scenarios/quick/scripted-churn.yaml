# Pods with all kinds of demands come, change and go, and so do nodes. After each change, no pod that fits is pending.
system: scripted
options: {script: churn}
expected: holds
distinct:
  - {size: {}, states: 424, since: 1.34}
