# While the victims of a pod end, pods of lower and of the same priority want the capacity that is free already.
system: scripted
options: {script: nomination}
expected: holds
distinct:
  - {size: {}, states: 27}
