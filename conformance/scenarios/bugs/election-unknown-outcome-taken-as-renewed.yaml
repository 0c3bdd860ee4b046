# A renewal without a response counts as applied.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, failures: 2}
bugs: [unknown_outcome_taken_as_renewed]
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 1426}
bug:
  effect: two candidates act as leader
  refused_by: {election: elector_renewed.accepted}
