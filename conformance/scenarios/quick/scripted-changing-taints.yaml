# While two pods wait for their eviction, a taint is replaced and a toleration is added. Neither restarts the wait.
system: scripted
options: {script: changing-taints}
expected: holds
distinct:
  - {size: {}, states: 15, since: 1.34}
