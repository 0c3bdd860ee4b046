# Pods are created within and beyond what their namespace admits, and while it is being deleted.
system: scripted
options: {script: admission, races: true}
expected: holds
distinct:
  - {size: {}, states: 29, since: 1.34}
