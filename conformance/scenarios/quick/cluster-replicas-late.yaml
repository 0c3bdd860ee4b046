# A controller manager crashes, and one write is delayed while everything else continues: there are never too many pods.
system: control-plane
options: {cluster: replica-set-crash}
size: {late: 1}
expected: holds
refines: [api, admission, ownership, replica_set]
distinct:
  - {size: {}, states: 251, release: 1.34}
  - {size: {}, states: 191, since: 1.36}
