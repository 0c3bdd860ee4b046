# All nodes become unreachable together, and the pods of one of them are evicted.
system: control-plane
options: {cluster: total-outage}
bugs: [outage_leaves_taint]
expected: violated
property: no_eviction_in_an_outage
distinct:
  - {size: {}, states: 22}
bug:
  effect: a pod is evicted in an outage of all nodes
