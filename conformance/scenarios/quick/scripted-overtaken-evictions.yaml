# A pending or unready pod, which needs no allowance, becomes healthy or is replaced at each point of its eviction.
system: scripted
options: {script: overtaken-evictions}
expected: holds
distinct:
  - {size: {}, states: 285, since: 1.34}
