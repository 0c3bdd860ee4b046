# Leases are granted, checkpointed and revoked with their keys.
system: store
size: {proposals: 3, crashes: 1}
options: {leases: true}
expected: holds
refines: [mvcc]
distinct:
  - {size: {}, states: 10480}
  - {size: {crashes: 0}, states: 3380}
