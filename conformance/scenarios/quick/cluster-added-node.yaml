# A pod fits nowhere until a node is added, and that event must wake it.
system: control-plane
options: {cluster: added-node}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 122, release: 1.34}
  - {size: {}, states: 122, release: 1.36}
  - {size: {}, states: 122, release: 1.37}
  - {size: {}, states: 122, release: mixed}
