# An old and a new leader give each node its own addresses.
system: control-plane
options: {cluster: node-ranges}
expected: holds
refines: [api, admission, ownership, cloud]
distinct:
  - {size: {}, states: 435, since: 1.34}
