# Pods select nodes by labels and tolerate taints, or fail to. A node is uncordoned, and a scheduling gate is removed.
system: scripted
options: {script: selection, delays: true}
expected: holds
refines: [filters]
distinct:
  - {size: {}, states: 108, since: 1.34}
