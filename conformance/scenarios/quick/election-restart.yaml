# A leader is told to stop, a candidate crashes, electors are started again: one can always become leader again.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, cancels: 1, crashes: 1}
options: {release_on_cancel: true, release_only_own: true, cancel_before_release: true, restart: true, recovery: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 24794}
