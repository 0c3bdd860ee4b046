# A StatefulSet with random ordinals, strategy and policies is edited, while its pods become ready, fail and are deleted.
system: worlds
size: {worlds: 50}
options: {family: stateful-set}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {worlds: 50}, states: 51, since: 1.34}
