# Pods and claims are created and resized beyond their LimitRanges, their nodes, and what their classes allow.
system: scripted
options: {script: limits}
expected: holds
distinct:
  - {size: {}, states: 16, release: 1.34}
  - {size: {}, states: 16, release: 1.36}
  - {size: {}, states: 16, release: 1.37}
  - {size: {}, states: 16, release: mixed}
