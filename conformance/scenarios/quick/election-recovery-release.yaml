# A leader that has lost its lease tries to renew it until a deadline, and then releases it. Its writes are blocked before that.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, recovery_deadline: 2, cancels: 1}
options: {lease_recovery: true, write_gate: true, release_on_cancel: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 4029}
