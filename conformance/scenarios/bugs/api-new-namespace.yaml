# A namespace that was just created through another server counts as missing.
system: control-plane
options: {cluster: new-namespace}
bugs: [unseen_namespace_missing]
expected: violated
property: namespace_is_usable
distinct:
  - {size: {}, states: 4, release: 1.36}
bug:
  effect: a request is rejected as if its new namespace did not exist
