# The node controller crashes between any two writes, and the next one marks the pods of an unreachable node.
system: control-plane
options: {cluster: silent-node}
expected: holds
refines: [api, admission, ownership, nodes]
distinct:
  - {size: {}, states: 460}
