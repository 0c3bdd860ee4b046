# A lone leader steps down twice. Each time its work returns first, and it then releases only its own Lease.
system: election
size: {candidates: 1, lease_duration: 6, renew_deadline: 2, retry_period: 1, cancels: 2, drain: 1}
options: {release_on_cancel: true, release_only_own: true, drain_before_release: true, restart: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 292}
