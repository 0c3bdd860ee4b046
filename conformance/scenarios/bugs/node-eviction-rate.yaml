# After an outage of all nodes, with an eviction rate of 1, the pods of dead nodes are never evicted.
system: control-plane
options: {cluster: after-an-outage}
bugs: [unit_rate_lost]
expected: violated
property: dead_nodes_are_evicted
distinct:
  - {size: {}, states: 192, release: 1.36}
bug:
  effect: the pods of a dead node are left on it
