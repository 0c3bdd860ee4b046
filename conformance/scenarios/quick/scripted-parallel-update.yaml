# A StatefulSet whose pods start in parallel is updated to an image that is never ready, two pods at a time.
system: scripted
options: {script: parallel-update, delays: true}
expected: holds
distinct:
  - {size: {}, states: 68}
