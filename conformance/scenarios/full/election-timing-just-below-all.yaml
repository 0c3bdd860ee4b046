# Responses that take up to a tick, clocks that differ by half, a release, and a lease that is too short by one tick.
system: election
size: {lease_duration: 6, renew_deadline: 2, retry_period: 1, request_timeout: 1, failures: 2, slow_clocks: 3}
options: {latency: true, release_on_cancel: true, release_only_own: true, cancel_before_release: true}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 593634}
