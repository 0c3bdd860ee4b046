# After a restart a lease lives for its whole time again, whatever was checkpointed.
system: store
size: {crashes: 1}
options: {leases: true}
bugs: [checkpoints_not_persisted]
expected: violated
property: leases_are_of_log
distinct:
  - {size: {}, states: 5045}
bug:
  effect: a lease has more time left than its checkpoint says
