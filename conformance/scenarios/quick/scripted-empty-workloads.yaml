# Workloads ask for no pods from the start, whether they run, are paused or are suspended. Their templates change.
system: scripted
options: {script: empty-workloads}
expected: holds
distinct:
  - {size: {}, states: 63, since: 1.34}
