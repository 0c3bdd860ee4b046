# One StatefulSet shrinks while two surplus pods are not ready. Another is updated while a pod below its partition is not.
system: scripted
options: {script: unready-ordinals}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 35, since: 1.34}
