# A pod outstays its grace period in a deleted namespace. Then lists, deletions and discovery fail for a while.
system: scripted
options: {script: lingering-namespace}
expected: holds
distinct:
  - {size: {}, states: 29, since: 1.34}
