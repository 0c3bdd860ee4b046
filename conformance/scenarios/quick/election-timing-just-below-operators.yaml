# The timing of many operators with a lease that is only as long as a leader may be active after its last renewal: 26 + 107.
system: election
size: {lease_duration: 133, renew_deadline: 107, retry_period: 26}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 2478}
