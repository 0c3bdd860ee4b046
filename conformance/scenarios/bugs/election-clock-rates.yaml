# Timing that is safe on equal clocks, and a leader whose clock is half as fast.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, slow_clocks: 2}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 985}
bug:
  effect: two candidates act as leader
  reference: "k/k#67651; client-go leaderelection.go, package doc"
  control: {validated_timing: true}
