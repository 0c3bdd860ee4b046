# A request that hangs keeps the leader from stopping at its deadline.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1}
bugs: [deadline_waits_for_answer]
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 337}
bug:
  effect: two candidates act as leader
  refused_by: {election: time_passes.gives_up_in_time}
