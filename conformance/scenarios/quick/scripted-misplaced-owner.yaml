# The garbage collector keeps an object of the whole cluster that names a live owner in a namespace.
system: scripted
options: {script: misplaced-owner}
expected: holds
distinct:
  - {size: {}, states: 7, since: 1.34}
