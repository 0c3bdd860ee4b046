# A leader that is told to stop while it renews its lease has nothing to release.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, candidates: 1, failures: 2, cancels: 1}
options: {release_on_cancel: true, release_gets_first: false}
bugs: [failed_update_forgets_lease]
expected: violated
property: release_is_tried
distinct:
  - {size: {}, states: 14}
bug:
  effect: a leader stops without trying to release its Lease
