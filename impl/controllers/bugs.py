"""Bugs of controllers as switches, all off by default. Each re-creates a bug at the place where it was made.

References: k/k#N are issues or pull requests of kubernetes/kubernetes.
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of, switch_on_released


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of a controller."""

    # workloads
    released_pods_deleted: bool = bug(
        "k/k#138818",
        "safety",
        "A ReplicaSet deletes a pod that it has cached as its own, though a user has released it meanwhile.",
    )
    pod_events_ignored: bool = bug(
        "k/k#6866, volcano-sh/kthena#517",
        "liveness",
        "The events of pods do not queue their ReplicaSet: a pod that is deleted is not replaced.",
    )
    past_readiness_trusted: bool = bug(
        "k/k#41889, k/k#38418",
        "safety",
        "A StatefulSet creates the next pod because its cache has the one before as ready, though it is not any more.",
    )
    old_pods_not_awaited: bool = bug(
        "k/k#27362",
        "safety",
        "A Deployment with the strategy Recreate creates new pods while the old ones are still terminating.",
    )
    unavailable_rounded_up: bool = bug(
        "k/k#21922",
        "safety",
        "A percentage in maxUnavailable is rounded up: a rolling update deletes the only pod of a Deployment.",
    )
    unhealthy_pods_kept: bool = bug(
        "k/k#16737",
        "liveness",
        "Old ReplicaSets shrink only while more pods are available than needed, so their unhealthy pods block a rollout.",
    )
    evicted_pods_healthy: bool = bug(
        "k/k#34546, k/k#36196",
        "safety",
        "A pod whose eviction was granted counts as healthy until its deletion is observed: the budget allows another one.",
    )
    daemons_ignore_taints: bool = bug(
        "k/k#29738, k/k#41172",
        "safety",
        "A DaemonSet creates pods for nodes whose taints its template does not tolerate.",
    )
    # volumes
    unseen_claims_missing: bool = bug(
        "k/k#66287",
        "safety",
        "A volume is released, and its data deleted, because the controller has not observed its claim yet.",
    )
    unseen_pods_missing: bool = bug(
        "k/k#76703, k/k#80492",
        "safety",
        "A PVC loses its protection under a pod that the controller has not observed yet, without a LIST from the API server.",
    )
    # owners and namespaces
    unseen_owners_missing: bool = bug(
        "k/k#88097",
        "safety",
        "The garbage collector deletes objects whose owner it has not observed yet, without a read from the API server.",
    )
    deletions_of_owners_only: bool = bug(
        "k/k#109748",
        "liveness",
        "Dependents are looked at only when their owner is deleted: if that happened while no controller ran, they stay.",
    )
    remaining_pods_denied: bool = bug(
        "k/k#138208",
        "reads",
        "While pods remain in a namespace that is being deleted, its conditions say that nothing remains.",
    )
    ended_pods_published: bool = bug(
        "k/k#109414, k/k#110255",
        "safety",
        "A pod that has ended stays in the EndpointSlices of its Service, although another pod may get its address.",
    )
    unseen_accounts_missing: bool = bug(
        "k/k#21706, k/k#24809",
        "safety",
        "Tokens are deleted whose service account the controller has not observed yet.",
    )
    # nodes
    unseen_renewals_missing: bool = bug(
        "k/k#32510, k/k#138698",
        "safety",
        "Nodes whose Leases the controller has not observed for the grace period count as unreachable, though they renew them.",
    )
    pods_marked_once: bool = bug(
        "k/k#50067, k/k#125618",
        "liveness",
        "The pods of an unreachable node are marked when its status is written: after a crash in between they stay ready.",
    )
    unseen_taints_stay: bool = bug(
        "k/k#119862, k/k#139992",
        "safety",
        "Pods are evicted for a taint that is still in the controller's cache, though it has been removed.",
    )
    evictions_abandoned: bool = bug(
        "k/k#140639",
        "liveness",
        "An eviction is given up after five failed attempts, which are 10 ms apart: the pod stays on its tainted node.",
    )
    evicted_pods_forgotten: bool = bug(
        "k/k#30972",
        "safety",
        "Evicted pods are removed immediately: a StatefulSet replaces those that still run on an unreachable node.",
    )
    unit_rate_lost: bool = bug(
        "k/k#104639",
        "liveness",
        "With an eviction rate of 1, no pods are evicted any more after an outage of all nodes.",
    )
    outage_leaves_taint: bool = bug(
        "k/k#111385",
        "safety",
        "When all nodes become unreachable together, one of them gets a taint and keeps it: its pods are evicted.",
    )
    ranges_of_unseen_nodes_free: bool = bug(
        "k/k#127792, k/k#29058",
        "safety",
        "The address ranges of nodes that the controller has not observed count as free: two nodes get the same one.",
    )


NO_BUGS = Bugs()
AS_RELEASED = switch_on_released(Bugs)
"""The bugs that Kubernetes has (impl/release.py)."""

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
