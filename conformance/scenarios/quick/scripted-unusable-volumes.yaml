# Pods use a claim that is being deleted, that of another pod, a volume that is reserved, and a node that has attachments.
system: scripted
options: {script: unusable-volumes}
expected: holds
distinct:
  - {size: {}, states: 21, release: 1.34}
  - {size: {}, states: 22, since: 1.36}
