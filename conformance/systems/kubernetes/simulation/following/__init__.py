"""Follows a run of the whole simulated cluster in the proven specifications, while it happens.

A simulation shows what no log does: each entry that each member of etcd applies, the request behind each write whatever its
sender has learned, and the clock of each candidate. So crashes, unknown outcomes and former leaders leave nothing to guess.

- cluster.py is the entry point. It tells the mappings of the cluster's steps (impl/control_plane/steps.py).
- store.py maps etcd and the API servers to the theorem `end_to_end`.
- elections.py maps the electors of each Lease to `election`.
- writers.py gives each write of the scheduler and the controllers to the oracles of `kubeproof check --spec`.
- tally.py has the result for one specification, which is a property of the run.
"""

from kubeproof.conformance.systems.kubernetes.simulation.following.cluster import Following

__all__ = ["Following"]
