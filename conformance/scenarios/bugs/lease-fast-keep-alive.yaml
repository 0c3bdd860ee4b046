# A revoked lease is kept alive, because the leader has not applied the revocation yet.
system: lease
size: {members: 1, terms: 1, ticks: 3, revocations: 1, keepalives: 1}
options: {any_not_found: true}
bugs: [answered_before_applied]
expected: violated
property: no_renew_after_revoke
distinct:
  - {size: {}, states: 343}
bug:
  effect: a revoked lease is renewed
  reference: "etcd#20589"
  refused_by: {lease: renew.applied_revocations}
