# After a failover the new leader gives away addresses that a node has got from the last one.
system: control-plane
options: {cluster: node-ranges}
bugs: [ranges_of_unseen_nodes_free]
expected: violated
property: own_range
distinct:
  - {size: {}, states: 143, release: 1.36}
bug:
  effect: two nodes get the same pod CIDR
  refused_by: {cloud: assign_range.range_is_free}
