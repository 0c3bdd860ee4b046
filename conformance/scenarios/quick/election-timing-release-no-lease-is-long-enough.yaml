# If the release comes before the end of the guarded context and its response is delayed, another takes the lease while the old leader is active.
system: election
size: {lease_duration: 20, renew_deadline: 2, retry_period: 1, request_timeout: 1, failures: 2}
options: {latency: true, release_on_cancel: true}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 26203}
