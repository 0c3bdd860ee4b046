# Another kind of controller owns objects with the labels and finalizers of the workloads' own. They end and are deleted.
system: scripted
options: {script: foreign-dependents}
expected: holds
distinct:
  - {size: {}, states: 61, since: 1.34}
