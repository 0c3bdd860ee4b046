# A deposed leader that does not know of it revokes leases that have expired by its clock: its proposal is forwarded.
system: lease
size: {ticks: 4, keepalives: 1}
bugs: [stale_leader_revokes]
expected: violated
property: revoked_only_if_expired
distinct:
  - {size: {}, states: 3333}
bug:
  effect: a lease that has not expired is revoked
  reference: "etcd#15247"
  refused_by: {lease: propose_expired.leadership_is_ensured}
