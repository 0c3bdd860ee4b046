# An older candidate deposes the leader, or the response to a renewal is lost.
system: coordinated-election
size: {candidates: 2, faults: 1}
options: {fault: "rollback,lose_response", fixes: regrant}
expected: holds
refines: [coordinated_election]
distinct:
  - {size: {}, states: 113}
