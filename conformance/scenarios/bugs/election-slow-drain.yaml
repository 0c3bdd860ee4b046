# The lease is released while the guarded work still runs.
system: election
size: {lease_duration: 6, renew_deadline: 2, retry_period: 1, cancels: 1, drain: 2}
options: {release_on_cancel: true, release_only_own: true, cancel_before_release: true}
expected: violated
property: one_working_leader
distinct:
  - {size: {}, states: 747}
bug:
  effect: the work of two leaders overlaps
  reference: "client-go#728, KEP-5366"
  control: {drain_before_release: true}
  refused_by: {election: elector_release.work_has_returned}
