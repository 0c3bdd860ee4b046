# A release reads the lease, ignores its holder, and clears it. Here the old leader was paused, then told to stop.
system: election
size: {lease_duration: 7, renew_deadline: 5, retry_period: 1, pauses: 1, cancels: 1}
options: {release_on_cancel: true}
expected: violated
property: release_only_own
distinct:
  - {size: {}, states: 55179}
bug:
  effect: a former leader releases the Lease of its successor
  reference: "client-go 3633ea23d, v0.34"
  control: {release_only_own: true}
