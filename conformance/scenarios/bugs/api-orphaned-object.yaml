# An API server that has observed the deletion of a namespace still creates objects in it.
system: control-plane
options: {cluster: deleted-namespace}
bugs: [deleted_namespace_remembered]
expected: violated
property: no_orphans
distinct:
  - {size: {}, states: 14}
bug: {refused_by: {admission: admit.namespace_is_active}}
