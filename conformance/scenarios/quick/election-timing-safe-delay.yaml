# The shortest safe lease if responses take up to a tick, and two of them are lost.
system: election
size: {lease_duration: 5, renew_deadline: 2, retry_period: 1, request_timeout: 1, failures: 2}
options: {latency: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 60713}
