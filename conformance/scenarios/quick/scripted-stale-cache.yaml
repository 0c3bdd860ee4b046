# While its watch cache is one or more writes behind, an API server serves reads of each kind, and admits objects.
system: scripted
options: {script: stale-cache}
expected: holds
distinct:
  - {size: {}, states: 60, since: 1.34}
