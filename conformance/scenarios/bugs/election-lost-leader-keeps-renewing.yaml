# A leader that has reported its lease as lost continues.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1}
bugs: [lost_leader_keeps_renewing]
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 949}
bug:
  effect: two candidates act as leader
  refused_by: {election: elector_renewed.accepted}
