# The watches of a controller break. It resumes with the latest state, whichever API server responds.
system: control-plane
options: {cluster: replica-set-break}
expected: holds
refines: [api, admission, ownership, replica_set]
distinct:
  - {size: {}, states: 117, release: 1.34}
  - {size: {}, states: 81, since: 1.36}
