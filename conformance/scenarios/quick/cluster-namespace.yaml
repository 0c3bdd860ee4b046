# An API server that has observed the deletion of a namespace creates nothing in it.
system: control-plane
options: {cluster: deleted-namespace}
expected: holds
refines: [api, admission, ownership]
distinct:
  - {size: {}, states: 16, since: 1.34}
