# Two pauses at any moments, delayed responses: no candidate clears another's record, and former leaders are fenced off.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, pauses: 1, writes: 5, request_timeout: 1, failures: 1}
options: {latency: true, resource: true, fencing: true}
expected: holds
distinct:
  - {size: {}, states: 1703403}
