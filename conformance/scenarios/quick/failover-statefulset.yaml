# A node loses its connection during the update of a StatefulSet, and its pod is evicted.
system: failover
options: {workload: statefulset, fault: node}
expected: holds
refines: [kubelets, scheduling, stateful_set]
distinct:
  - {size: {}, states: 1815, release: 1.34}
  - {size: {}, states: 1641, since: 1.36}
