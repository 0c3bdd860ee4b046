# A namespace is removed after its objects.
system: control-plane
options: {cluster: emptied-namespace}
expected: holds
refines: [admission]
distinct:
  - {size: {}, states: 13, since: 1.34}
