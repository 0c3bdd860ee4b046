# A deposed leader that does not know of it keeps a lease alive, which the new one lets expire.
system: lease
size: {ticks: 4, keepalives: 1}
options: {any_not_found: true}
bugs: [stale_leader_renews]
expected: violated
property: keepalive_is_honest
distinct:
  - {size: {}, states: 22859}
bug:
  effect: a renewed lease gets less time than its client was promised
  reference: "etcd#12528, etcd#16822"
  refused_by: {lease: ensure_leadership.quorum_confirms}
