# A leader is confirmed, then deposed, then proposes: the forwarded proposal revokes a lease that the new leader has just kept
# alive.
system: lease
size: {ticks: 4, keepalives: 1}
options: {any_revocation: true}
bugs: [revocation_is_forwarded]
expected: violated
property: keepalive_is_honest
distinct:
  - {size: {}, states: 37471}
bug:
  effect: a renewed lease gets less time than its client was promised
  reference: "found here"
  refused_by: {lease: revoke_expired.proposed_in_own_term}
