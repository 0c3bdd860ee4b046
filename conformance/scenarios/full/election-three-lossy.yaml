# Three candidates, and a request or response that is lost.
system: election
size: {lease_duration: 5, renew_deadline: 2, retry_period: 1, candidates: 3, request_timeout: 1, failures: 1}
options: {latency: true, symmetry: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 230910}
