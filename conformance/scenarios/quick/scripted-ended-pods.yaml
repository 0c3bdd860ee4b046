# More pods terminate than the garbage collector keeps, while an older one runs.
system: scripted
options: {script: ended-pods}
expected: holds
distinct:
  - {size: {}, states: 14, since: 1.34}
