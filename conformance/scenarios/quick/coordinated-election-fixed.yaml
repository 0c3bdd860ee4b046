# The leader stops, and its successor's first update is lost. If the controller grants the Lease again, a leader returns.
system: coordinated-election
size: {candidates: 2}
options: {fault: "stop,lose_write", fixes: regrant}
expected: holds
forbid: [leaderless_after_lost_write]
refines: [coordinated_election]
distinct:
  - {size: {}, states: 150}
