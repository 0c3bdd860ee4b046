# As in Kubernetes, an object goes with its last finalizer, even if it has changed since the API server read it.
system: control-plane
options: {cluster: overtaken-removal}
bugs: [last_finalizer_removes_successor]
expected: holds
refines: [api, end_to_end]
distinct:
  - {size: {}, states: 5, since: 1.34}
