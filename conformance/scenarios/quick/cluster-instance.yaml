# A node without an instance is deleted, but not one that has taken its name.
system: control-plane
options: {cluster: renewed-instance, without: nodes_deleted_by_name}
expected: holds
refines: [cloud]
distinct:
  - {size: {}, states: 61, since: 1.34}
