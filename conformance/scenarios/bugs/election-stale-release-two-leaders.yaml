# A release clears another candidate's record. Without any pause, that leader is then active at the same time as a third
# candidate, which has found the lease free.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, candidates: 3, cancels: 1}
options: {release_on_cancel: true, cancel_before_release: true, any_release: true}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 86386}
bug:
  effect: two candidates act as leader
  reference: "client-go 3633ea23d, v0.34"
  control: {release_only_own: true}
  refused_by: {election: elector_release.own_record}
