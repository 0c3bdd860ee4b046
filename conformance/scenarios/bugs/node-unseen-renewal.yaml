# The controller has not observed that a node renews its Lease, and declares it unreachable.
system: control-plane
options: {cluster: renewed-lease}
bugs: [unseen_renewals_missing]
expected: violated
property: alive_nodes_are_ready
distinct:
  - {size: {}, states: 174, release: 1.36}
bug:
  effect: a node that renews its Lease is declared unreachable
  refused_by: {nodes: evict.seen_in_time}
