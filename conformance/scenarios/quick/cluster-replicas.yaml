# A controller manager crashes, and the next one starts with the latest state: there are never too many pods.
system: control-plane
options: {cluster: replica-set-crash}
expected: holds
refines: [api, admission, ownership, replica_set]
distinct:
  - {size: {}, states: 98, release: 1.34}
  - {size: {}, states: 82, since: 1.36}
