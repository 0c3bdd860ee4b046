# A StatefulSet with parallel pods gets new templates, sizes, strategies and policies, while its pods terminate and fail.
system: scripted
options: {script: parallel-walk}
expected: holds
distinct:
  - {size: {}, states: 500}
