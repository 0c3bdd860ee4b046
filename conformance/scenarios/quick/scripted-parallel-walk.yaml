# A StatefulSet with parallel pods gets new templates, sizes, strategies and policies, while its pods terminate and fail.
system: scripted
options: {script: parallel-walk}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 500, since: 1.34}
  - {size: {}, states: 486, since: 1.37}
