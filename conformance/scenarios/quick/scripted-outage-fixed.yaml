# With their fixes, the controllers of nodes evict no pod while all nodes are cut off.
system: scripted
options: {script: outage, fixed: true}
expected: holds
distinct:
  - {size: {}, states: 127, since: 1.34}
