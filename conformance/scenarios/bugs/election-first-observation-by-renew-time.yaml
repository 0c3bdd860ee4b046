# The wall clocks differ by a lease, and a candidate dates its first observation by the holder's renew time.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, wall_clock_offset: 4, ticks: 8}
bugs: [first_observation_by_renew_time]
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 379}
bug:
  effect: two candidates act as leader
  refused_by: {election: observed_age}
