# The victim of a preemption is replaced by a pod of the same name and a higher priority.
system: scripted
options: {script: replaced-victim, races: true}
expected: holds
distinct:
  - {size: {}, states: 35}
