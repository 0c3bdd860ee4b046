# Deletions, evictions and releases of a pod on a node are interrupted after each of their accesses to the store.
system: scripted
options: {script: colliding-deletions}
expected: holds
distinct:
  - {size: {}, states: 409, since: 1.34}
