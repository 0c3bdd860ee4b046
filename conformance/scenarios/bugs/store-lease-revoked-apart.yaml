# A crash after a lease is removed and before its keys are: they stay forever.
system: store
size: {proposals: 3, crashes: 1}
options: {leases: true}
bugs: [lease_forgotten_apart]
expected: violated
property: revision_is_of_log
distinct:
  - {size: {}, states: 7535}
bug:
  effect: the revision of a member no longer matches its log
  refused_by: {mvcc: stored_record}
