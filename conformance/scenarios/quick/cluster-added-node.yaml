# A pod fits nowhere until a node is added, and that event must wake it.
system: control-plane
options: {cluster: added-node}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 122, since: 1.34}
