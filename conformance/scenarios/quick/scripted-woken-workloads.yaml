# The pods of each workload become available, fail and are lost. Nodes join, and a revision is deleted or taken.
system: scripted
options: {script: woken-workloads}
expected: holds
distinct:
  - {size: {}, states: 189, since: 1.34}
