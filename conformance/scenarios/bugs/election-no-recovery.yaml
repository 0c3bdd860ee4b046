# Without Recovery a leader that could not renew in time returns from Run, even if no other has taken its lease: in the end there is
# no leader.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1}
options: {recovery: true}
expected: violated
property: leader_again
distinct:
  - {size: {}, states: 357}
bug:
  effect: no candidate can ever become leader again
  reference: "KEP-6361"
  control: {lease_recovery: true, write_gate: true}
