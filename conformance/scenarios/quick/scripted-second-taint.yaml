# A pod is bound to an unreachable node that has another taint, too. It is evicted when its shortest toleration ends.
system: scripted
options: {script: second-taint}
expected: holds
refines: [taint_eviction]
distinct:
  - {size: {}, states: 33, since: 1.34}
