# The leader stops, and the standby responds to its ping only after the election.
system: coordinated-election
size: {candidates: 2}
options: {fault: "stop,lag", fixes: regrant}
expected: holds
refines: [coordinated_election]
distinct:
  - {size: {}, states: 123}
