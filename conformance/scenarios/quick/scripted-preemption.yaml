# Pods of high priority arrive at full nodes. One may not preempt, one would not fit anyway, and one needs one victim.
system: scripted
options: {script: preemption, delays: true}
expected: holds
refines: [filters, conditional_binding]
distinct:
  - {size: {}, states: 107, since: 1.34}
