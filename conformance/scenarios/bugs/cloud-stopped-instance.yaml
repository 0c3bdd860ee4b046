# A node is deleted because its instance is shut down.
system: control-plane
options: {cluster: stopped-instance}
bugs: [stopped_instances_missing]
expected: violated
property: stopped_nodes_stay
distinct:
  - {size: {}, states: 5, release: 1.36}
bug:
  effect: a node whose instance is only shut down is deleted
  refused_by: {cloud: look_up.not_found}
