# A node is deleted while the watch is broken, and the scheduler keeps it.
system: control-plane
options: {cluster: deleted-node}
bugs: [missed_node_deletions]
expected: violated
property: memory_is_right
distinct:
  - {size: {}, states: 10, release: 1.36}
bug:
  effect: the scheduler's cache keeps a deleted node
