# A candidate waits for its own lease duration, which is shorter than the holder's.
system: election
size: {lease_duration: 6, renew_deadline: 4, retry_period: 1, last_lease_duration: 4, last_renew_deadline: 2}
bugs: [own_lease_duration_used]
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 456}
bug:
  effect: two candidates act as leader
  refused_by: {election: elector_try.free_or_own_or_expired}
