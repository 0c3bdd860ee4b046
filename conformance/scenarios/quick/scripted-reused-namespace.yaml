# A deleted namespace is finalized by hand and created again. Another has a finalizer that its controller does not know.
system: scripted
options: {script: reused-namespace}
expected: holds
distinct:
  - {size: {}, states: 14, since: 1.34}
