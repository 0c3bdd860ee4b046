# While the victims of a pod end, pods of lower and of the same priority want the capacity that is free already.
system: scripted
options: {script: nomination}
expected: holds
refines: [filters, conditional_binding]
distinct:
  - {size: {}, states: 27, since: 1.34}
