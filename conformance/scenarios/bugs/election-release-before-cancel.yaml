# A leader that has lost its lease releases it, for up to a renew deadline, before it cancels the guarded context.
system: election
size: {lease_duration: 7, renew_deadline: 5, retry_period: 1}
options: {release_on_cancel: true, any_release: true}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 1817}
bug:
  effect: two candidates act as leader
  reference: "k/k#139991, k/k#139504"
  control: {cancel_before_release: true}
