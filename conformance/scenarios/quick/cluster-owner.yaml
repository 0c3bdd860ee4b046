# The garbage collector looks for an owner at the API server before it deletes what belongs to it.
system: control-plane
options: {cluster: owner-and-child}
expected: holds
refines: [api, admission, ownership]
distinct:
  - {size: {}, states: 16, since: 1.34}
