# As released: the controller compares the leader's renewTime with its own clock, and grants a valid Lease to a standby.
# client-go documents why an election must not do so. In the control, the leader is cut off instead.
system: coordinated-election
size: {candidates: 2, faults: 1}
options: {fault: skew}
forbid: [two_leaders_by_clock]
expected: violated
property: two_leaders_by_clock
distinct:
  - {size: {}, states: 76}
bug:
  effect: two processes act as leader
  reference: "client-go leaderelection.go, package doc; kube-apiserver 1.34, isLeaseExpired"
  control: {fault: partition}
  refused_by: {coordinated_election: renew.clock_is_close}
