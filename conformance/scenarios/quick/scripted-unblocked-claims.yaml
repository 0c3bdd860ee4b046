# Pods wait for a claim, a volume, a label of their node, the end of another user of their claim, and a higher limit.
system: scripted
options: {script: unblocked-claims}
expected: holds
distinct:
  - {size: {}, states: 96}
