# Pods tolerate a taint for ever, for a while, or not at all. It is taken back, and set again. One node has two.
system: scripted
options: {script: taints, delays: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 79, since: 1.34}
