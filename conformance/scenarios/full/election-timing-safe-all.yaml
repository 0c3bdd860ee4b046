# The shortest safe lease with responses that take up to a tick, clocks that differ by half, and a release.
system: election
size: {lease_duration: 7, renew_deadline: 2, retry_period: 1, request_timeout: 1, failures: 2, slow_clocks: 3}
options: {latency: true, release_on_cancel: true, release_only_own: true, cancel_before_release: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 877970}
