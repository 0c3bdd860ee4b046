# A lease that has expired is kept alive while its revocation is in flight.
system: lease
size: {members: 1, terms: 1, keepalives: 1}
bugs: [expired_is_renewed]
expected: violated
property: keepalive_is_honest
distinct:
  - {size: {}, states: 588}
bug:
  effect: a renewed lease gets less time than its client was promised
  reference: "etcd#6570"
  refused_by: {lease: renew.not_expired}
