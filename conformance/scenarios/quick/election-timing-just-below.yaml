# A lease as long as the retry period and the renew deadline: at one tick there are two leaders.
system: election
size: {lease_duration: 3, renew_deadline: 2, retry_period: 1}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 317}
