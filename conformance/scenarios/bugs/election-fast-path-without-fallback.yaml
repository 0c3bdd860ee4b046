# A renewal was applied without a response, and the leader tries the old version again until it has lost the lease.
system: election
size: {lease_duration: 5, renew_deadline: 2, retry_period: 1, candidates: 1, request_timeout: 1, failures: 1}
options: {latency: true, recovery: true}
bugs: [fast_path_without_fallback]
expected: violated
property: can_renew
distinct:
  - {size: {}, states: 106}
bug:
  effect: a leader that holds its Lease can no longer renew it
