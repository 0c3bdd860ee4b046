# Two pods that repel each other never share the node, whenever the scheduler crashes.
system: control-plane
options: {cluster: repelling-pods}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 202, since: 1.34}
