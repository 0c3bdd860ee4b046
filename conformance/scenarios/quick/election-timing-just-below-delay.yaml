# A lease that is too short by one tick for responses that take a tick.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, request_timeout: 1, failures: 2}
options: {latency: true}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 38331}
