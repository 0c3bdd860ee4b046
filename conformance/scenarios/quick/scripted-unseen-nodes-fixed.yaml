# With their fixes, controllers delete no pod for a taint or a missing node that only their stale caches show.
system: scripted
options: {script: unseen-nodes, fixed: true}
expected: holds
distinct:
  - {size: {}, states: 35, since: 1.34}
