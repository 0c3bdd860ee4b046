# The same, and one write is delayed while everything else continues.
system: control-plane
options: {cluster: replica-set-crash}
size: {late: 1}
expected: holds
refines: [api, admission, ownership, replica_set]
distinct:
  - {size: {}, states: 251}
