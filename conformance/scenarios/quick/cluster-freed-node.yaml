# A pod fits nowhere until another one is deleted, and that event must wake it.
system: control-plane
options: {cluster: freed-node}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 155, since: 1.34}
  - {size: {}, states: 171, since: 1.35}
