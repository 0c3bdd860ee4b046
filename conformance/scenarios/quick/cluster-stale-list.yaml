# A list at version 0 has the objects of some version, also if the API server receives a change twice.
system: control-plane
options: {cluster: repeated-changes}
expected: holds
refines: [api]
distinct:
  - {size: {}, states: 34, since: 1.34}
