# A namespace is removed after its objects.
system: control-plane
options: {cluster: emptied-namespace}
expected: holds
refines: [admission]
distinct:
  - {size: {}, states: 13, release: 1.34}
  - {size: {}, states: 13, release: 1.36}
  - {size: {}, states: 13, release: 1.37}
  - {size: {}, states: 13, release: mixed}
