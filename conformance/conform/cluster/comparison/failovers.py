"""What holds during a failover although Kubernetes has no fencing (docs/during-a-failover.md).

No acknowledged write is lost, the damage is bounded, and some controllers recover.

From a fault until the next rest, and for at least a minute, only these guarantees are checked.

After *n* faults, a ReplicaSet or a Job may have 2*n* + 1 times as many pods as its highest size, so 3 replicas may become 9
pods after one fault.
"""

from collections.abc import Iterator

from kubeproof.conformance.conform.cluster.trace.completion import parse_version
from kubeproof.conformance.conform.cluster.trace.trace import Sent, Trace
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, controller, is_deleted, owners, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.replicas import compute_rollout_limits, get_spec_replicas
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch, expect

DURABLE = "acknowledged_write_is_kept"
BOUNDED = "damage_is_bounded"
BOUNDED_SENTENCE = "During a failover, ReplicaSets and Jobs get no more pods than the proofs allow without fencing."
UNFENCED_RULES = frozenset(
    {
        "addresses_are_unique",
        "bound_once",
        "deletions_are_final",
        "nodes_are_selected",
        "only_own_pods_are_bound",
        "owned_objects_stay",
        "taints_are_tolerated",
    }
)
"""The rules about writes that any number of leaders keep, with caches of any age."""
RECOVERING_RULES = frozenset(
    {"garbage_is_collected", "jobs_make_progress", "ordinals_are_complete", "pods_that_fit_are_bound", "replicas_are_reached"}
)
"""The rules about converged clusters that a theorem about recovery stands for."""
BACKOFF_S = 60.0
"""After a fault, a cache may stay stale for this long, even in a quiet cluster (client-go, reflector.go)."""
SIZE_FIELDS = {"replicasets": "replicas", "replicationcontrollers": "replicas", "jobs": "parallelism"}


def check_damage(write: Write, history: History, faults: int) -> Check:
    """Check the latest write against `no_oversized_set`, `pods_are_bounded` and `active_pods_are_bounded`.

    Watches show neither leaders nor lost responses. Each fault is taken to add a leader, and to lose the responses of a sync.
    """
    kind = WORKLOADS.get(write.actor, "")
    owner = controller(write.value)
    if not kind or not (versions := history.list_cached_versions(kind, owner)):
        return None
    if kind == "deployments" and get_spec_replicas(write.new) > get_spec_replicas(write.old):
        most = max(compute_rollout_limits(version)[1] for version in versions)
        return expect(get_spec_replicas(write.new) <= most, f"at most {most} replicas", get_spec_replicas(write.new))
    if kind not in SIZE_FIELDS or not write.creates:
        return None
    most = (1 + 2 * faults) * max(version["spec"][SIZE_FIELDS[kind]] for version in versions)
    active = history.count_pods(owner)
    return expect(active <= most, f"at most {most} active pods during the failover", active, versions[-1])


def check_durability(trace: Trace, history: History, until: float) -> Iterator[tuple[Sent, Check]]:
    """Check that the objects at a rest have the effect of each request that was acknowledged before."""
    requests = [sent for sent in trace.requests if sent.began < until]
    for sent in requests:
        if not sent.is_acknowledged or not sent.key[1] or not trace.listed_at.get(sent.kind, until) < sent.ended < until:
            continue
        stored = history.objects.get(sent.kind, sent.key[1], sent.key[0])
        if sent.deletes:
            yield sent, _check_deletion(sent, stored, trace)
        elif stored and uid(stored) == sent.uid:
            yield sent, _check_version(sent, stored, trace, until)
        elif sent.creates and not stored and not _may_be_deleted(sent, requests, trace):
            yield sent, Mismatch("that the object exists", "none", code="creation")


def _check_deletion(sent: Sent, stored: Object | None, trace: Trace) -> Check:
    if stored is None or is_deleted(stored):
        return True
    earlier = [change for change in trace.by_name[sent.kind, sent.key] if change.time < sent.began]
    is_same = any(at(change.new, "metadata", "uid") == uid(stored) for change in earlier)
    return expect(not is_same, "that the object is deleted", "no deletion timestamp", code="deletion")


def _check_version(sent: Sent, stored: Object, trace: Trace, until: float) -> Check:
    generation = stored["metadata"]["generation"]
    if generation < sent.generation:
        return Mismatch(f"at least the generation {sent.generation}", generation, code="update")
    # A server that counts for each object repeats the versions of an earlier one with that name.
    changes = [each for each in trace.by_name[sent.kind, sent.key] if each.new and uid(each.new) == sent.uid]
    version = next((each.version for each in reversed(changes) if each.time <= until), sent.version)
    is_older = sent.version not in ("", version) and any(each.version == version and each.time < sent.began for each in changes)
    numbers = [parse_version(each.version) for each in changes if not each.is_listed]
    if numbers == sorted(numbers):  # Versions may be numbers without an order.
        is_older |= 0 < parse_version(version) < parse_version(sent.version)
    return expect(not is_older, f"the version {sent.version}, or a later one", version, code="update")


def _may_be_deleted(creation: Sent, requests: list[Sent], trace: Trace) -> bool:
    """Whether an object may have been deleted: a watch says so, the test has asked for it, or it is a controller's job."""
    changes = [change for change in trace.changes if (change.kind, change.key) == (creation.kind, creation.key)]
    if any(owners(change.old) or (change.new is None and not change.is_listed) for change in changes):
        return True
    scope = creation.key[0]
    targets = (creation.kind, creation.key), (creation.kind, (scope, "")), ("namespaces", ("", scope))
    if any(sent.deletes and sent.ended > creation.began and (sent.kind, sent.key) in targets for sent in requests):
        return True
    # No watch has shown whether it had an owner.
    may_be_garbage = not changes and any(sent.deletes and sent.kind != "pods" for sent in requests)
    return may_be_garbage or creation.kind in ("pods", "jobs")
