# Two versions, and all pairs of faults but a wrong clock. With both fixes of the controller, a leader always returns.
system: coordinated-election
size: {candidates: 2}
options:
  versions: "1.33,1.34"
  fault: crash,stop,start,rollback,lose_write,lag,partition,lose_grant,controller_failover
  fixes: regrant,requeue_after_error
expected: holds
forbid: [leaderless_after_lost_write, leaderless_with_preferred_holder, election_stalled]
refines: [coordinated_election]
distinct:
  - {size: {}, states: 5709}
