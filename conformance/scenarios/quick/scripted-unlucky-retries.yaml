# Pods that different filters have rejected come to fit, and then their bindings fail. No further event wakes them.
system: scripted
options: {script: unlucky-retries}
expected: holds
distinct:
  - {size: {}, states: 50, since: 1.34}
