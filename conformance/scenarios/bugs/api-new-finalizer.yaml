# A deletion removes an object that has got a finalizer meanwhile. Kubernetes has this bug.
system: control-plane
options: {cluster: new-finalizer}
bugs: [deletion_ignores_new_finalizer]
expected: violated
property: finalizers_delay_removal
distinct:
  - {size: {}, states: 4, release: 1.36}
bug:
  effect: an object that has a finalizer is removed
