# The lease of a leader expires although the leader renews it.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1}
bugs: [renewals_not_observed]
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 431}
bug:
  effect: two candidates act as leader
  refused_by: {election: observed_age}
