# An API server that has observed the deletion of a namespace still creates objects in it.
system: control-plane
options: {cluster: deleted-namespace}
bugs: [deleted_namespace_remembered]
expected: violated
property: no_orphans
distinct:
  - {size: {}, states: 14, release: 1.36}
bug:
  effect: an object is created in a deleted namespace
  refused_by: {admission: admit.namespace_is_active}
