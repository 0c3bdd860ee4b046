# Pods of a StatefulSet are missing while their claims are about to go. One claim has a further owner.
system: scripted
options: {script: stateful-claims}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 29, release: 1.34}
  - {size: {}, states: 29, release: 1.36}
  - {size: {}, states: 29, release: 1.37}
  - {size: {}, states: 29, release: mixed}
