"""Eviction from a lost node: it is declared unreachable and tainted, and its pods are deleted when their tolerations end.

After pkg/controller/nodelifecycle and tainteviction, as released: with any number of leaders, stale caches and late requests. An
eviction deletes whichever pod has the name, so a late one hits a successor, such as the next pod of a StatefulSet. Kubernetes
evicts nothing in three cases:

- The pod tolerates the taint without tolerationSeconds, as those of DaemonSets do.
- No node of the whole cluster is ready. A zone that is lost entirely is evicted as long as another one has a ready node.
- The zone is *stopped*: it has at most 50 nodes, of which at least three and 55 % are not ready, but not all.
  Or it has no ready node since all nodes were lost, and one in a new zone has ended that: handleDisruption then leaves its
  rate at zero.

Nodes with the label node.kubernetes.io/exclude-disruption, which count for neither, are omitted. An evicted pod has a
deletionTimestamp, and stays until its kubelet returns (kubelets.py). When a node may be declared unreachable is in nodes.py.

- state.py and actions.py say what can happen, on the shared ../environment.
- safety.py proves which pods are never evicted, and how many successors an eviction can hit.
- recovery.py proves that the taints become right again, and when the pods follow.
- runs.py has the witnesses and the counterexamples.
"""

from kubeproof.models.taint_eviction import actions, recovery, runs, safety, state
from kubeproof.models.taint_eviction.state import COUNTED, NODES_STAY, ONE_TOLERATION, TOLERATIONS, spec, taint_eviction

__all__ = [
    "COUNTED",
    "NODES_STAY",
    "ONE_TOLERATION",
    "TOLERATIONS",
    "actions",
    "recovery",
    "runs",
    "safety",
    "spec",
    "state",
    "taint_eviction",
]
