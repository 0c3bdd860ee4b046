# The only node loses its connection, and a leader pauses while it taints that node or evicts its pod.
system: failover
size: {nodes: 1, outages: 1, deletions: 0}
options: {workload: replicaset, fault: pause}
expected: holds
refines: [taint_eviction]
distinct:
  - {size: {}, states: 2518, release: 1.34}
  - {size: {}, states: 1806, release: 1.36}
  - {size: {}, states: 1806, release: 1.37}
  - {size: {}, states: 1806, release: mixed}
