"""Simulated control planes: users and faults, then a calm in which everything has to become as it is specified.

Within 180 seconds after the last fault, the rules about converged clusters must hold, and all nodes and pods must be ready,
unless their machine has failed permanently. Each component must have one leader, all members of etcd the same content, and
API servers must serve that. ResourceQuotas are exempt if the outcome of a creation was unknown.

So that everything happens within minutes, some times are shorter than in Kubernetes. For example, the longest backoff of a
controller is 60 seconds instead of 1,000. These things are simplified:

- Connections break as a whole. Both sides notice a dead one after 15 seconds, client-go after 45.
- etcd has a heartbeat of 200 ms and an election timeout of 2 seconds, which saves time. It keeps 5 log entries and the versions
  of 20 seconds, so that members get snapshots and watches are too old; with `kubeproof serve` as much as in Kubernetes.
- Unreachable nodes are declared so after 25 seconds, and have Leases of 20; with `kubeproof serve` after 50 and 40, as in
  Kubernetes. Users let their pods stay on them for 12 seconds.
- Clock steps change the times that others see, not timers, as with Go's monotonic clock. Times in the Run are right.
- Restores begin with the latest state, so no acknowledged write is lost.
- Components send one request after the other.
"""

from kubeproof.conformance.systems.kubernetes.simulation.simulate import remake, simulate

__all__ = ["remake", "simulate"]
