# Pods wait on their nodes for volumes, which the user binds late or never. Meanwhile they change, and rivals come.
system: scripted
options: {script: assumed-pods, errors: true}
expected: holds
distinct:
  - {size: {}, states: 111, release: 1.34}
  - {size: {}, states: 122, since: 1.36}
