# A node is deleted, and comes back smaller to the pod that it had.
system: control-plane
options: {cluster: returned-node}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 59, since: 1.34}
