# A patch that removes the last finalizer deletes the next object of that name. Kubernetes has this bug.
system: control-plane
options: {cluster: last-finalizer}
bugs: [last_finalizer_removes_successor]
expected: violated
property: removal_is_requested
distinct:
  - {size: {}, states: 4, release: 1.36}
bug:
  effect: an object is removed that nobody has deleted
