# Five requests of an eviction fail in a row, and nothing queues the pod again.
system: scripted
options: {script: changing-taints, errors: true}
size: {faults: 5}
bugs: [evictions_abandoned]
expected: violated
property: resync_changes_nothing
distinct:
  - {size: {}, states: 108, release: 1.36}
bug:
  effect: a pod stays on its tainted node
  control: {faults: 4}
