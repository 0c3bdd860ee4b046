# A Deployment with the strategy Recreate gets new templates and sizes, while its pods terminate and fail.
system: scripted
options: {script: recreating-walk}
expected: holds
distinct:
  - {size: {}, states: 203, release: 1.34}
  - {size: {}, states: 211, since: 1.36}
