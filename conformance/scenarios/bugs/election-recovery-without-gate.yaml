# The context of the guarded work does not end while its leader recovers: without the write gate it is active at the same time as the
# next leader.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1}
options: {lease_recovery: true}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 757}
bug:
  effect: two candidates act as leader
  reference: "client-go leaderelection.go v0.38, WriteGate"
  control: {write_gate: true}
