# Pods in each state are deleted as a collection, with each option, and their twins are deleted one by one.
system: scripted
options: {script: collections}
expected: holds
distinct:
  - {size: {}, states: 72, since: 1.34}
