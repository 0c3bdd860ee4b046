# No node renews its Lease, so all become unreachable together. One gets the taint that evicts its pods.
system: control-plane
options: {cluster: total-outage}
bugs: [outage_leaves_taint]
expected: violated
property: no_eviction_in_an_outage
distinct:
  - {size: {}, states: 22, release: 1.36}
bug:
  effect: a pod is evicted in an outage of all nodes
