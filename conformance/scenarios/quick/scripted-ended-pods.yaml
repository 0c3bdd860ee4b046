# More pods end than the garbage collector keeps, beside an older one that runs.
system: scripted
options: {script: ended-pods}
expected: holds
distinct:
  - {size: {}, states: 14}
