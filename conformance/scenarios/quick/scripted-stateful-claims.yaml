# Pods of a StatefulSet are missing while their claims are about to go. One claim has a further owner.
system: scripted
options: {script: stateful-claims}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 29, since: 1.34}
