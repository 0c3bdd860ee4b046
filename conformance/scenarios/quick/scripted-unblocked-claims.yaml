# Pods wait for a claim, a volume, a label of their node, another user of their claim, a higher limit, and a detachment.
system: scripted
options: {script: unblocked-claims}
expected: holds
distinct:
  - {size: {}, states: 112, release: 1.34}
  - {size: {}, states: 116, since: 1.36}
