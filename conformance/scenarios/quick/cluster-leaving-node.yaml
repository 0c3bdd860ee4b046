# A node leaves while it gets its range of addresses, and the next one gets that range.
system: control-plane
options: {cluster: leaving-node}
expected: holds
refines: [cloud]
distinct:
  - {size: {}, states: 116, release: 1.34}
  - {size: {}, states: 116, release: 1.36}
  - {size: {}, states: 116, release: 1.37}
  - {size: {}, states: 116, release: mixed}
