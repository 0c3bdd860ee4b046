# NewLeaderElector accepts timing under which a leader is active longer than its lease lasts.
system: election
size: {lease_duration: 5, renew_deadline: 4, retry_period: 3}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 663}
bug:
  effect: two candidates act as leader
  reference: "client-go NewLeaderElector, v0.37"
  control: {validated_timing: true}
