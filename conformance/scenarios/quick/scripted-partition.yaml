# A StatefulSet is updated down to its partition, first to an image that is never ready. A pod below it is deleted.
system: scripted
options: {script: partition, delays: true}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 207, since: 1.34}
