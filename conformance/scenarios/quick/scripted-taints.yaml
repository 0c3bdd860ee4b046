# Pods tolerate a taint for ever, for a while, or not at all. It is taken back, and set again. One node has two.
system: scripted
options: {script: taints, delays: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 79, release: 1.34}
  - {size: {}, states: 79, release: 1.36}
  - {size: {}, states: 79, release: 1.37}
  - {size: {}, states: 79, release: mixed}
