# Pods wait for their topology: until a pod is relabelled, added or removed, or a node is relabelled or deleted.
system: scripted
options: {script: unblocked-domains}
expected: holds
distinct:
  - {size: {}, states: 59, since: 1.34}
