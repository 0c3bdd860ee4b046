# A node has been given more pods than it has capacity for. Its kubelet runs one of them.
system: control-plane
options: {cluster: full-node}
expected: holds
refines: [api]
distinct:
  - {size: {}, states: 204, since: 1.34}
