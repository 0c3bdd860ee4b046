# The shortest safe lease with a release that comes before the end of the guarded context, if responses are immediate.
system: election
size: {lease_duration: 6, renew_deadline: 2, retry_period: 1, cancels: 1}
options: {release_on_cancel: true}
expected: holds
distinct:
  - {size: {}, states: 2503}
