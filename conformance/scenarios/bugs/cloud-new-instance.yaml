# A new node is deleted because the cloud does not report its instance yet.
system: control-plane
options: {cluster: new-instance}
bugs: [new_instances_missing]
expected: violated
property: new_nodes_stay
distinct:
  - {size: {}, states: 5, release: 1.36}
bug:
  effect: a new node is deleted
  refused_by: {cloud: look_up.not_found}
