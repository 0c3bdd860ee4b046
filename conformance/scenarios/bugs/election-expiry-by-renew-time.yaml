# The wall clocks differ by a tick, and the lease counts as expired by the holder's renew time.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, wall_clock_offset: 1, ticks: 12}
bugs: [expiry_by_renew_time]
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 3019}
bug:
  effect: two candidates act as leader
  refused_by: {election: elector_try.free_or_own_or_expired}
