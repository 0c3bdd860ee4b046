# Without a client timeout a candidate may learn that it is leader when its lease has long expired.
system: election
size: {lease_duration: 20, renew_deadline: 2, retry_period: 1}
options: {latency: true}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 5362}
