"""The cause and the fix that are shown to an administrator with each violation found in logs.

Not every violation is a bug: Kubernetes allows, for example, that two schedulers overcommit a node. But that is the cause only if
the logs show two, which the rules decide. So such a property has one advice for a hazard, and one for a plain violation.
"""

from typing import NamedTuple

from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import COORDINATED, SUCCEEDS
from kubeproof.conformance.systems.kubernetes.logs.rules.trials import EARLY_DELETION
from kubeproof.conformance.systems.kubernetes.objects import uids
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules


class Advice(NamedTuple):
    """Why a violation has happened, as far as its property tells, and what to do about it."""

    cause: str
    fix: str


_STORE = Advice(
    "Kubernetes does not allow this, except after a restore of etcd",
    "check whether etcd's members differ: `etcdctl endpoint hashkv --cluster -w json | kubeproof check -`",
)
_WATCH = Advice(
    "the watch differs from what was stored, unless its recording has lost or reordered lines",
    "restart the API server of this watch, then the controllers that have used it",
)
_SERVER = Advice(
    "the API server has a bug, unless another program writes to its store", "report these lines to the makers of the API server"
)
# Advice that destroys data starts with a backup, and then names the evidence to get from the running cluster.
_DISK = Advice(
    "the member's data is old, empty or damaged",
    "first take a backup: a snapshot of a healthy member, and a copy of each data directory. "
    "Replace the member only if it still fails or differs, and the others have a quorum without it: "
    "`etcdctl endpoint status --cluster -w json | kubeproof check -`",
)
_RACE = "a known race of kube-apiserver, which decides on a removal and deletes in a second step"
_FIND_PAUSE = "find the pause (throttling, swapping, a frozen machine)"
FORMER_LEADER = Advice(
    "a former leader was still active, and Kubernetes has no fencing", f"{_FIND_PAUSE}, or make the lease longer than it"
)
_OF_COORDINATED = Advice(
    "in a coordinated election, the API server compares the holder's renewTime with its own clock",
    "check the holder's clock, and whether it was slow or paused, or turn off the gate CoordinatedLeaderElection",
)
_OF_HAZARDS = {
    COORDINATED: _OF_COORDINATED,
    "one_active_leader": FORMER_LEADER,
    "bind_within_capacity": Advice(
        "two schedulers were active, and neither waits for the other's bindings; the kubelet rejects such a pod",
        "let only one scheduler at a time bind pods to this node",
    ),
    "bind_to_existing_node": Advice(
        "the scheduler may not have observed the deletion yet, and Kubernetes does not validate a binding",
        "cordon a node before you delete it",
    ),
    "no_evict_healthy": Advice(
        "a controller manager was interrupted, and takes its own pause for a failure of the nodes",
        f"{_FIND_PAUSE}, or raise --node-monitor-grace-period",
    ),
}
_ADVICE = {
    COORDINATED: _OF_COORDINATED,
    "one_active_leader": Advice(
        "the process writes without the Lease, and the logs do not show that it has held it before",
        "make it wait for the Lease (--leader-elect), or add the earlier logs if it was leader",
    ),
    "bind_once": Advice(
        "Kubernetes does not allow this: a binding is final, except after a restore of etcd",
        f"move a pod only by replacing it. If an API server has accepted this, {_STORE.fix}",
    ),
    "bind_within_capacity": Advice(
        "the pod does not fit, and the input shows no second scheduler that explains it",
        "make the scheduler count the requests of all pods on the node, also of those that it has just bound",
    ),
    "bind_to_existing_node": Advice(
        "the input shows no recent deletion of that node, which a cache could have missed",
        "make the scheduler choose among the nodes that exist",
    ),
    "no_evict_healthy": Advice(
        "the node was alive, and the logs show no pause of a controller manager",
        "find out what has set the taint, whether its watch of Leases has stalled, and whether the node's clock was set back",
    ),
    "quota_never_exceeded": Advice(
        "admission has accepted too much, and no audit log shows a recount of the quota that explains it",
        "check that the ResourceQuota plugin is enabled on each API server",
    ),
    "revision_not_reused": Advice(
        "the store has gone back to an earlier revision, as after a restore of etcd",
        "restart all components, whose caches are stale. "
        "At the next restore, take a backup first, and give etcdutl --bump-revision and --mark-compacted",
    ),
    "writes_are_explained": Advice(
        "Kubernetes' own controller, as kubeproof models it, does not send this write",
        "declare a customised controller or other feature gates with --custom-controller, and an older cache with --cache-lag. "
        "Otherwise report these lines: the controller or the model has a bug",
    ),
    "release_only_own": Advice(
        "the elector releases the Lease without checking that it still holds it",
        "update the elector of this component, or turn off client-go's ReleaseOnCancel",
    ),
    "lease_takeover_after_expiry": Advice(
        "the new holder has not waited for the Lease to expire",
        "make each candidate wait for the same lease duration after the last renewal, or find out who has edited the Lease",
    ),
    "lease_transitions_counted": Advice(
        "the writer does not count as client-go does",
        "raise leaseTransitions by one with each new holder, or find out who else writes this Lease",
    ),
    "watch_makes_progress": Advice(
        "Kubernetes sets no deadline, but the clients of this watch act on a stale cache", "restart the API server of this watch"
    ),
    "write_takes_effect": Advice(
        "only admission may change what was sent, and the audit log names no webhook",
        "look for MutatingAdmissionPolicies and admission plugins, which it never names",
    ),
    "generation_counts_changes": Advice(
        "an API server counts each change of a spec, and controllers may ignore one that is not counted",
        "find out what writes to etcd without an API server",
    ),
    "last_finalizer_removes_successor": Advice(_RACE, "remove finalizers with an update that has the uid, and not with a patch"),
    "last_finalizer_ignores_version": Advice(_RACE, "do not rely on writes to a terminating object"),
    "deletion_ignores_new_finalizer": Advice(
        f"{_RACE} (kubernetes#77988)",
        "create objects with their finalizers, or delete them with the precondition of a resourceVersion",
    ),
    "namespace_selector_breaks_pages": Advice("a known bug of kube-apiserver", "name the namespace in the path of the request"),
    "removal_is_requested": _SERVER,
    uids.UNIQUE: Advice(uids.CAUSE, uids.FIX),
    "finalizers_delay_removal": Advice(
        "the logs show no known race of kube-apiserver that explains it",
        "add the audit logs of all API servers. If they show none either, report it to the makers of the API server",
    ),
    "requests_succeed": Advice("no fault was active", "look in the server's log for the cause, which may be an old store"),
    "no_unsafe_progress_request": Advice(
        "this etcd may report progress before earlier events", "update etcd to at least 3.4.31 or 3.5.13"
    ),
    "patch_keeps_other_fields": _SERVER,
    "watch_starts_fresh": Advice(
        "older releases start a watch from their cache (kubernetes#114845)", "list first, and watch from the version of the list"
    ),
    "future_version_is_too_large": Advice("older releases pass on etcd's error (kubernetes#132374)", "update the API server"),
    "unique_cluster_ip": Advice(
        "the address was allocated twice",
        "first take a backup of both Services with `kubectl get -o yaml`. "
        "If they still have the same address, create one of them again",
    ),
    "election_safety": Advice(
        "the usual cause is --force-new-cluster or peers.json on one member while the others run",
        "first take a backup of both sides: each may have writes that the other lacks. Only if their member lists "
        "confirm the split, stop one side and add its members to the other again",
    ),
    "etcd_single_cluster": Advice(
        "a member was restored, emptied or given --force-new-cluster while the others ran",
        "first take a backup of both sides: each may have writes that the other lacks. Then stop one side, add its members to "
        "the other again, and restart all API servers and controllers",
    ),
    "same_hash": Advice(
        "the members have different data, and the one that reports it may be intact",
        "first take a backup of each member. "
        "Replace a member only if its hash differs from that of a majority: `etcdctl endpoint hashkv --cluster`",
    ),
    "vote_up_to_date": Advice(
        "Raft does not allow this, since such a leader may lack committed entries",
        "update etcd, and compare members with `etcdctl endpoint hashkv --cluster`",
    ),
    "monotone_term": _DISK,
    "one_vote_per_term": _DISK,
    "durable_state": _DISK,
}
_FOR_ANY_USER = frozenset({"write_takes_effect", "unique_cluster_ip"})
"""The advice on these needs no access to the control plane."""
_OF_ANY_COMPONENT = frozenset(
    {"one_active_leader", "release_only_own", "lease_takeover_after_expiry", "lease_transitions_counted"}
    | {COORDINATED, "bind_within_capacity", "bind_to_existing_node"}
)
"""These may also be about the user's own operators and schedulers."""


def get_advice(property_: str, provider: str = "", *, is_hazard: bool = False) -> Advice:
    """Return the advice for the id of a violated property or a known flaw. The control plane may be managed by a `provider`."""
    if rule := load_all_rules().get(property_):
        fix = f"correct the component that has made this write, or report it to its makers; see {rule.source}"
        return Advice(f'it breaks the rule "{rule.sentence}"', fix)
    table = _OF_HAZARDS if is_hazard else _ADVICE
    advice = table.get(property_, _WATCH if property_.startswith("watch_") else _STORE)
    if not provider or property_ in _FOR_ANY_USER:
        return advice
    if property_ in _OF_ANY_COMPONENT:
        return advice._replace(fix=f"{advice.fix}. If {provider} runs this component, send these lines to its support")
    return advice._replace(fix=f"send these lines to the support, since {provider} runs this control plane")


def add_advice(finding: TraceFinding, provider: str) -> TraceFinding:
    """Return a finding with a cause and a fix. Those that its rule has given stay."""
    is_of_test = finding.property == SUCCEEDS.id or finding.code == EARLY_DELETION  # Their codes name no hazard.
    advice = get_advice(
        finding.property if is_of_test else finding.code or finding.property, provider, is_hazard=finding.is_hazard
    )
    return finding._replace(cause=finding.cause or advice.cause, advice=finding.advice or advice.fix)
