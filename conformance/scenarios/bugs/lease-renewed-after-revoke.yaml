# A client revokes its lease at the new leader, and then keeps it alive at the former one.
system: lease
size: {ticks: 2, revocations: 1, keepalives: 1}
options: {any_not_found: true}
bugs: [stale_leader_renews]
expected: violated
property: no_renew_after_revoke
distinct:
  - {size: {}, states: 1989}
bug:
  effect: a revoked lease is renewed
  reference: "etcd#7029"
  refused_by: {lease: ensure_leadership.quorum_confirms}
