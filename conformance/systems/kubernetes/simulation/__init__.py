"""`kubeproof simulate cluster`: deterministic simulation testing of a whole reference cluster, from one seed.

Simulated users change workloads while faults are injected, and safety is checked on every write. Then the faults end, and the
cluster must converge. simulate.py is the entry point, plan.py has its parameters, checks.py lists the checks, and recording.py
writes the trace. rivals.py has the small workloads of the sweep. live.py opens the same cluster to real clients, for
`kubeproof serve --masters`.

Within 180 seconds after the last fault, the rules about converged clusters must hold, and all nodes and pods must be ready,
unless their machine has failed permanently. Each component must have one leader, all members of etcd the same content, and API
servers must serve that. ResourceQuotas are exempt if the outcome of a creation was unknown.

So that everything happens within minutes, some times are shorter than in Kubernetes. For example, the longest backoff of a
controller is 60 seconds instead of 1,000. These things are simplified:

- Connections break as a whole.
- etcd keeps 5 log entries and 20 seconds of history, so that members need snapshots and watches expire. With `kubeproof serve`
  it keeps as much as in Kubernetes.
- The users' pods tolerate an unreachable node for 12 seconds.
- Clock steps change timestamps, but not timers, as with Go's monotonic clock. The times in the trace are the true ones.
- Restores start from the latest state, so no acknowledged write is lost.
- Each component sends its requests sequentially.

Connections, etcd's elections and nodes have the timers of Kubernetes, and no leader is fenced. With `--fenced`, which is the
default with `--bug`, leaders are fenced and the timers differ: 15 seconds for a dead connection, 2 for etcd's election timeout
and, except with `kubeproof serve`, 25 for a silent node.
"""

from kubeproof.conformance.systems.kubernetes.simulation.simulate import remake, simulate

__all__ = ["remake", "simulate"]
