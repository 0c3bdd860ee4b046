# An eviction and a preemption are announced, but do not happen. Pods meet taints that they tolerate for a while.
system: scripted
options: {script: woken-evictions}
expected: holds
distinct:
  - {size: {}, states: 34, since: 1.34}
