# The node controller crashes between any two writes, and the next one marks the pods of an unreachable node.
system: control-plane
options: {cluster: silent-node, without: pods_marked_once}
expected: holds
refines: [api, admission, ownership, nodes]
distinct:
  - {size: {}, states: 460, since: 1.34}
