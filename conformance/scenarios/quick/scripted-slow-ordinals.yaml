# The pods of a StatefulSet count only after minReadySeconds. It is updated, then by a percentage, and then OnDelete.
system: scripted
options: {script: slow-ordinals}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 112, since: 1.34}
  - {size: {}, states: 113, since: 1.37}
