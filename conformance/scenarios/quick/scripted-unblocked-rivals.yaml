# Pods wait for capacity that others hold without being bound: nominated ones, and one that waits for its volume.
# In Kubernetes 1.34, that one keeps its capacity after its deletion, so a pod that fits stays pending.
system: scripted
options: {script: unblocked-rivals, errors: true}
expected: holds
distinct:
  - {size: {}, states: 101, release: 1.34, expected: violated}
  - {size: {}, states: 66, since: 1.36}
