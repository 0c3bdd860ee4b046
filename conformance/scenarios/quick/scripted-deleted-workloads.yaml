# A finalizer keeps a deleted workload of each kind. They lose their pods, one gets another image, and a schedule is due.
system: scripted
options: {script: deleted-workloads}
expected: holds
distinct:
  - {size: {}, states: 78, since: 1.34}
