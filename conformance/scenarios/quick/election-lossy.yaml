# Requests and responses are lost, abandoned requests may be applied, electors are started again.
system: election
size: {lease_duration: 5, renew_deadline: 2, retry_period: 1, request_timeout: 1, failures: 2}
options: {latency: true, restart: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 85679}
