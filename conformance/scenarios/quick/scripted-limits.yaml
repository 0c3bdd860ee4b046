# Pods and claims are created and resized beyond their LimitRanges, their nodes, and what their classes allow.
system: scripted
options: {script: limits}
expected: holds
distinct:
  - {size: {}, states: 17, since: 1.34}
  - {size: {}, states: 16, since: 1.36}
