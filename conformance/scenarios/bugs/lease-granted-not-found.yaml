# A lease that was granted is not found, because the leader has not applied the grant yet.
system: lease
size: {members: 1, terms: 1, ticks: 3, keepalives: 1}
bugs: [answered_before_applied]
expected: violated
property: not_found_is_honest
distinct:
  - {size: {}, states: 87}
bug:
  effect: a granted lease is reported as not found
  reference: "etcd#13675, etcd#6978"
  refused_by: {lease: answer_not_found.applied_grants}
