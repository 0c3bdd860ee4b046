# A StatefulSet whose pods start in parallel is updated to an image that is never ready, two pods at a time.
system: scripted
options: {script: parallel-update, delays: true}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 49, since: 1.34}
  - {size: {}, states: 68, since: 1.37}
