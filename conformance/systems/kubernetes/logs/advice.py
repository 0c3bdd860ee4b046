"""Whether Kubernetes allows the violation of a property, and what to do about it."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.rules.checker import all_rules

_STORE = (
    "Kubernetes does not allow this, except after a restore of etcd. Check whether etcd's members differ: "
    "etcdctl endpoint hashkv --cluster -w json | kubeproof check -"
)
_WATCH = "Kubernetes does not allow this. Restart the API server of this watch, then the controllers that have used it."
_DISK = (
    "Raft does not allow this: the member was started from an old or empty data directory, or its disk has lost synced writes. "
    "Remove it from the cluster, delete its data, and add it again."
)
_ADVICE = {
    "one_active_leader": (
        "Kubernetes allows this: it has no fencing, so a leader that was paused resumes for a moment. Find the cause of the "
        "pause (throttling, swapping, a frozen machine), or make the lease duration longer than it."
    ),
    "bind_within_capacity": (
        "Kubernetes allows this while two schedulers are active. The kubelet rejects the pod, and its controller replaces it."
    ),
    "bind_to_existing_node": "Kubernetes allows this: a binding is not validated. The pod is deleted by the garbage collector.",
    "no_evict_healthy": (
        "Kubernetes allows this: a controller manager takes its own pause for a failure of the nodes. "
        "Find the cause of the pause, or raise --node-monitor-grace-period."
    ),
    "quota_never_exceeded": (
        "Kubernetes allows this while a quota is computed: a recount can erase a fresh reservation. "
        "If it recurs, check that the ResourceQuota plugin is enabled."
    ),
    "revision_not_reused": (
        "Kubernetes does not allow this. Restart all components, and restore with etcdutl --bump-revision --mark-compacted."
    ),
    "release_only_own": "client-go does not intend this. Update it in this component, or turn off ReleaseOnCancel.",
    "lease_takeover_after_expiry": (
        "client-go does not allow this. Give all candidates the same lease duration, and find out who has edited the Lease."
    ),
    "lease_transitions_counted": "client-go does not allow this. Find out who else writes this Lease.",
    "watch_makes_progress": (
        "Kubernetes sets no deadline, but the clients of this watch act on a stale cache. Restart its API server."
    ),
    "write_takes_effect": (
        "Kubernetes allows this only if admission has changed the object. Look for MutatingAdmissionPolicies and admission "
        "plugins, which the audit log does not name."
    ),
    "generation_counts_changes": (
        "Kubernetes does not allow this: controllers may ignore the change. Find out who writes to etcd without an API server."
    ),
    "unique_cluster_ip": "Kubernetes does not allow this. Create one of the Services again.",
    "election_safety": (
        "Raft does not allow this: a member was started with --force-new-cluster or peers.json while the others were running. "
        "Stop one side, delete its data, and add its members again."
    ),
    "same_hash": "etcd does not allow this. Find the member that differs with etcdctl endpoint hashkv --cluster, and replace it.",
    "vote_up_to_date": "Raft does not allow this. Update etcd, and compare its members with etcdctl endpoint hashkv --cluster.",
    "monotone_term": _DISK,
    "one_vote_per_term": _DISK,
    "durable_state": _DISK,
}


def advice_on(property_: str) -> str:
    """Two sentences or three."""
    if rule := all_rules().get(property_):
        return f"Kubernetes does not allow this. Its guarantee: {rule.sentence} {rule.reason} See {rule.source}"
    return _ADVICE.get(property_) or (_WATCH if property_.startswith("watch_") else _STORE)
