"""The rule that finds lost wake-ups and dropped requeues in controllers.

If a controller lacks an event handler or forgets to requeue a key, no write is wrong: the right one just never comes. To detect
that, scripted/resyncs.py reconciles every object once more when all controllers are idle. Any change that this would make is
`Overdue`, and violates the rule.

Kubernetes itself leaves a few changes to a resync, and RELEASED_GAPS excuses these. Their sources are the event handlers of
Kubernetes 1.34, in the files below pkg/controller.
"""

from collections.abc import Callable, Mapping, Sequence
from itertools import takewhile
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    controller,
    finalizers,
    is_deleted,
    items,
    name,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.identities import get_target_node
from kubeproof.conformance.systems.kubernetes.rules.ownership import FOREGROUND
from kubeproof.conformance.systems.kubernetes.rules.readiness import find_unnoticed_ends, get_service_key
from kubeproof.conformance.systems.kubernetes.rules.rule import RESYNC, SCRIPT, Check, Mismatch, on

SLICE_CONTROLLERS = ("endpointslice-controller", "endpointslicemirroring-controller")


class Overdue(NamedTuple):
    """The first change that a reconcile would make, now or `after_s` later, although no event or timer will trigger it."""

    actor: str
    change: Write | str
    """A write, or the words for another effect, such as a call to the cloud."""
    after_s: float = 0


def _changes_status(write: Write, *fields: str) -> bool:
    return any(at(write.old, "status", field) != at(write.new, "status", field) for field in fields)


def _find_latest(history: History, *kinds: str) -> Write | None:
    return next((write for write in reversed(history.writes) if write.kind in kinds), None)


def _recounts_replicas(write: Write, history: History) -> bool:
    """Whether a budget catches up with a change of its workload.

    Only pods and budgets wake a budget, not the workloads whose replicas it counts (disruption/disruption.go).
    """
    latest = _find_latest(history, "pods", *WORKLOADS.values())
    reasons = [condition(budget, "DisruptionAllowed").get("reason") for budget in (write.old, write.new)]
    is_recount = _changes_status(write, "expectedPods") or reasons.count("SyncFailed") == 1
    return is_recount and latest is not None and latest.kind != "pods"


def _recounts_nodes(write: Write, history: History) -> bool:
    """Whether the status of a DaemonSet catches up with a change of its nodes.

    A node wakes a DaemonSet only if a pod must come or go, and never by its deletion (daemon/daemon_controller.go).
    """
    is_observed = not _changes_status(write, "observedGeneration")
    if write.kind != "daemonsets" or not is_observed:
        return False
    return _changes_status(write, "desiredNumberScheduled") or _uncounts_deleted_nodes(write, history)


def _uncounts_deleted_nodes(write: Write, history: History) -> bool:
    """Whether numberMisscheduled falls, by at most the DaemonSet's nodes that were deleted after the last write of a pod."""
    since_pods = takewhile(lambda earlier: earlier.kind != "pods", reversed(history.writes))
    deleted = {name(earlier.value) for earlier in since_pods if earlier.kind == "nodes" and earlier.new is None}
    targets = map(get_target_node, history.objects.list_controlled("pods", uid(write.value)))
    old, new = (at(value, "status", "numberMisscheduled") or 0 for value in (write.old, write.new))
    return 0 < old - new <= len(deleted.intersection(targets))


def _repairs_unwatched(write: Write, history: History) -> bool:
    """Whether a StatefulSet repairs a claim or a revision that another actor has changed.

    Neither wakes a StatefulSet, so it stays a pod short after a stale claim (statefulset/stateful_set.go).
    """
    if write.kind == "controllerrevisions":
        latest = _find_latest(history, write.kind)
    elif write.kind == "persistentvolumeclaims":
        of_claims = [earlier for earlier in history.writes if earlier.kind == write.kind]
        latest = next(
            (earlier for earlier in reversed(of_claims) if make_object_key(earlier.value) == make_object_key(write.value)), None
        )
    else:
        return False
    return latest is not None and latest.actor != "statefulset-controller"


def _releases_garbage(write: Write, history: History) -> bool:
    """Whether the Job controller writes a pod whose Job is deleted.

    After a restart, such a pod keeps its finalizer until it is deleted, too (job/job_controller.go, addPod).
    """
    owner = controller(write.old)
    return write.kind == "pods" and bool(owner) and not is_deleted(write.old) and not history.objects.get_by_uid("jobs", owner)


def _is_deleted_in_foreground(value: Object | None) -> bool:
    """Whether an object is terminating, and waits for its dependents."""
    return is_deleted(value) and FOREGROUND in finalizers(value)


def _list_owner_uids(value: Object | None) -> set[str]:
    return {owner["uid"] for owner in owners(value)}


def _collects_late_dependent(write: Write, history: History) -> bool:
    """Whether the garbage collector writes an object that it may have observed only after its owner had started to wait.

    A new reference queues nothing if all owners are cached (garbagecollector/graph_builder.go, addDependentToOwners). It stays
    so until the owner is looked at again.
    """
    stored = {uid(earlier.value): earlier.new for earlier in history.writes}
    named = _list_owner_uids(write.old)
    if is_deleted(write.old) or not all(map(stored.get, named)):
        return False

    def is_late(owner: str) -> bool:
        waits = [uid(earlier.value) == owner and _is_deleted_in_foreground(earlier.new) for earlier in history.writes]
        unobserved = history.writes[history.observed_at_write[waits.index(True)] :]
        return any(uid(later.value) == uid(write.value) and owner not in _list_owner_uids(later.old) for later in unobserved)

    waiting = [owner for owner in named if _is_deleted_in_foreground(stored[owner])]
    return bool(waiting) and all(is_late(owner) and not _is_queued_again(uid(write.value), owner, history) for owner in waiting)


def _is_queued_again(dependent: str, owner: str, history: History) -> bool:
    """Whether the garbage collector has observed the removal of another dependent while this one blocked their waiting owner.

    That queues the owner, and then its blocking dependents (garbagecollector/garbagecollector.go, processDeletingDependentsItem).
    """
    for write, observed in zip(history.writes, history.observed_at_write, strict=True):
        if write.new is None and owner in _list_owner_uids(write.old):
            cached = {uid(earlier.value): earlier.new for earlier in history.writes[:observed]}
            blocks = any(one["uid"] == owner and one.get("blockOwnerDeletion") for one in owners(cached.get(dependent)))
            if (
                blocks
                and _is_deleted_in_foreground(cached.get(owner))
                and owner in _list_owner_uids(cached.get(uid(write.value)))
            ):
                return True
    return False


def _list_published_pods(value: Object | None) -> set[str]:
    """Return the uids of the pods that Endpoints or an EndpointSlice list."""
    subsets = items(value, "subsets")
    addresses = [
        address for subset in subsets for field in ("addresses", "notReadyAddresses") for address in items(subset, field)
    ]
    return {at(entry, "targetRef", "uid") for entry in (*items(value, "endpoints"), *addresses)}


def _withdraws_ended_pods(write: Write, history: History) -> bool:
    """Whether a Service only loses pods whose end has not woken it."""
    before = _list_published_pods(write.old)
    after = _list_published_pods(write.new)
    service = history.objects.get("services", *get_service_key(write))
    if service is None or not after < before:
        return False
    return before - after <= {*map(uid, find_unnoticed_ends(history, service, write.kind))}


def _replaces_untracked_slice(write: Write, history: History) -> bool:
    """Whether a Service makes up for a deleted slice, which its controller's process has never written or never cached.

    A deletion queues the Service only if it arrives, and the tracker has the slice (findings/endpoints-after-a-failover.md).
    """
    since_start = [
        earlier
        for earlier in history.writes[history.started :]
        if earlier.kind in ("services", "endpointslices") and get_service_key(earlier) == get_service_key(write)
    ]
    if not since_start or since_start[-1].kind != "endpointslices" or since_start[-1].new is not None:
        return False
    deleted = uid(since_start[-1].value)
    is_tracked = any(uid(earlier.value) == deleted and earlier.actor in SLICE_CONTROLLERS for earlier in since_start)
    return not is_tracked or deleted in history.never_cached


def _catches_up_with_slices(write: Write, history: History) -> bool:
    return _withdraws_ended_pods(write, history) or _replaces_untracked_slice(write, history)


RELEASED_GAPS: Mapping[str, Callable[[Write, History], bool]] = {
    "daemon-set-controller": _recounts_nodes,
    "disruption-controller": _recounts_replicas,
    "endpoint-controller": _withdraws_ended_pods,
    "endpointslice-controller": _catches_up_with_slices,
    "endpointslicemirroring-controller": _replaces_untracked_slice,
    "generic-garbage-collector": _collects_late_dependent,
    "job-controller": _releases_garbage,
    "statefulset-controller": _repairs_unwatched,
}
"""Recognizes the writes for which a released controller has no event handler."""


@on(RESYNC, needs=SCRIPT, source="concepts/architecture/controller/#controller-pattern")
def resync_changes_nothing(overdue: Sequence[Overdue], history: History) -> Check:
    """When all events are handled, reconciling an object again changes nothing, now or before its next timer, and no pending
    pod can be scheduled. A periodic pass or a backoff only needs its timer. As released, a budget may miss a change of its
    workload, the status of a DaemonSet one of its nodes, a StatefulSet one of its claims or revisions, a restarted Job
    controller a deleted Job, a Service the end of an unready pod or the deletion of a slice that its process has not written or
    cached, and the garbage collector a late dependent of an owner in foreground deletion. Otherwise a wake-up is lost or a
    requeue is dropped, and the change waits for an unrelated event."""
    for actor, change, after_s in overdue:
        if isinstance(change, str):
            sentence = f"{actor} {change}"
        elif actor in RELEASED_GAPS and RELEASED_GAPS[actor](change, history):
            continue
        else:
            sentence = sentences.compose_sentence(actor, [sentences.describe_object_change(change.old, change.new)])
        return Mismatch("no change", f"one {after_s:g} s later: {sentence}" if after_s else f"one: {sentence}")
    return True
