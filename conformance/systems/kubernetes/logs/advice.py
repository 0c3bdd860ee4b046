"""The advice that is shown to an administrator with each violation found in logs.

Not every violation is a bug: Kubernetes allows, for example, that a paused leader acts for a moment after it was replaced. So
each text says whether Kubernetes allows the violation, and what to do about it.
"""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules

_STORE = (
    "Kubernetes does not allow this, except after a restore of etcd. Check whether etcd's members differ: "
    "`etcdctl endpoint hashkv --cluster -w json | kubeproof check -`"
)
_WATCH = "Kubernetes does not allow this. Restart the API server of this watch, then the controllers that have used it."
_SERVER = "Kubernetes does not allow this. Unless something else writes to its store, report it to the makers of the API server."
_BACKUP = "First take a backup: a snapshot of a healthy member, and a copy of each data directory."
"""Advice that destroys data starts with this, and then names the evidence to get from the running cluster."""
_DISK = (
    f"Raft does not allow this: the member's data is old, empty or damaged. {_BACKUP} "
    "Replace the member only if it still fails or differs, and the others have a quorum without it: "
    "`etcdctl endpoint status --cluster -w json | kubeproof check -`"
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
        "Find the cause of the pause, or raise --node-monitor-grace-period. "
        "It also ignores the renewals of a node whose clock was set back."
    ),
    "quota_never_exceeded": (
        "Kubernetes allows this while a quota is computed: a recount can erase a fresh reservation. "
        "If it recurs, check that the ResourceQuota plugin is enabled."
    ),
    "revision_not_reused": (
        "Kubernetes does not allow this. If etcd was restored, restart all components, whose caches are stale. "
        "At the next restore, take a backup first, and give etcdutl --bump-revision and --mark-compacted."
    ),
    "writes_are_explained": (
        "Kubernetes' own controller, as kubeproof models it, does not send this write. If yours is customised or has other "
        "feature gates, declare it with --custom-controller. If its cache may have been older, say so with --cache-lag. "
        "Otherwise the controller or the model has a bug: report these lines."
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
    "last_finalizer_removes_successor": (
        "Kubernetes does not intend this, but kube-apiserver has this race. Remove finalizers with an update that has the uid, "
        "and not with a patch."
    ),
    "last_finalizer_ignores_version": (
        "Kubernetes does not intend this, but kube-apiserver has this race. Do not rely on writes to a terminating object."
    ),
    "deletion_ignores_new_finalizer": (
        "Kubernetes does not intend this, but kube-apiserver has this race (kubernetes#77988). Create objects with their "
        "finalizers, or delete them with the precondition of a resourceVersion."
    ),
    "namespace_selector_breaks_pages": (
        "Kubernetes does not intend this, but kube-apiserver has this bug. Name the namespace in the path of the request."
    ),
    "removal_is_requested": _SERVER,
    "finalizers_delay_removal": (
        "Kubernetes does not allow this. Add the audit logs of all API servers, which tell whether it is a known race. "
        "If it is none, report it to the makers of the API server."
    ),
    "requests_succeed": "Kubernetes does not allow this. Look in the server's log for the cause, which may be an old store.",
    "no_unsafe_progress_request": "Kubernetes does not intend this. Update etcd to at least 3.4.31 or 3.5.13.",
    "patch_keeps_other_fields": _SERVER,
    "watch_starts_fresh": (
        "Kubernetes does not allow this, but older releases start from their cache (kubernetes#114845). "
        "List first, and watch from the version of the list."
    ),
    "future_version_is_too_large": (
        "Kubernetes does not allow this, but older releases pass on etcd's error (kubernetes#132374). Update the API server."
    ),
    "unique_cluster_ip": (
        "Kubernetes does not allow this. First take a backup of both Services with `kubectl get -o yaml`. "
        "If they still have the same address, create one of them again."
    ),
    "election_safety": (
        "Raft does not allow this in one cluster. The usual cause is --force-new-cluster or peers.json on one member while the "
        "others run. First take a backup of both sides: each may have writes that the other lacks. Only if their member lists "
        "confirm the split, stop one side and add its members to the other again."
    ),
    "same_hash": (
        "etcd does not allow this. First take a backup of each member: the one that reports it may be intact. "
        "Replace a member only if its hash differs from that of a majority: `etcdctl endpoint hashkv --cluster`"
    ),
    "vote_up_to_date": "Raft does not allow this. Update etcd, and compare members with `etcdctl endpoint hashkv --cluster`.",
    "monotone_term": _DISK,
    "one_vote_per_term": _DISK,
    "durable_state": _DISK,
}
_FOR_ANY_USER = frozenset({"bind_within_capacity", "bind_to_existing_node", "write_takes_effect", "unique_cluster_ip"})
"""The advice on these needs no access to the control plane."""
_OF_ANY_ELECTOR = frozenset({"one_active_leader", "release_only_own", "lease_takeover_after_expiry", "lease_transitions_counted"})
"""These may also be about the user's own operators."""


def get_advice(property_: str, provider: str = "") -> str:
    """Return the advice for the id of a violated property or a hazard. The control plane may be managed by a `provider`."""
    if rule := load_all_rules().get(property_):
        action = "Unless the component was changed on purpose, report these lines to its makers."
        return f"Kubernetes does not allow this. Its guarantee: {rule.sentence} {rule.reason} {action} See {rule.source}"
    advice = _ADVICE.get(property_, _WATCH if property_.startswith("watch_") else _STORE)
    if not provider or property_ in _FOR_ANY_USER:
        return advice
    if property_ in _OF_ANY_ELECTOR:
        return f"{advice} If {provider} runs this component, send these lines to its support."
    verdict, _, _ = advice.partition(". ")
    return f"{verdict}. {provider} runs this control plane, so send these lines to its support."
