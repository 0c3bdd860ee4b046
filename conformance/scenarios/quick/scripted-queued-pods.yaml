# Pods are relabelled and deleted before their first attempt, and after a rejection. Then their node suits them.
system: scripted
options: {script: queued-pods}
expected: holds
distinct:
  - {size: {}, states: 32, since: 1.34}
