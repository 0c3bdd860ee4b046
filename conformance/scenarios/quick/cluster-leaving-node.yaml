# A node leaves while it gets its range of addresses, and the next one gets that range.
system: control-plane
options: {cluster: leaving-node}
expected: holds
refines: [cloud]
distinct:
  - {size: {}, states: 116, since: 1.34}
