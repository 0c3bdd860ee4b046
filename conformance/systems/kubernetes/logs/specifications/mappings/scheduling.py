"""Maps the bindings in logs to models/scheduling/.

The specification has no arithmetic. So a node has two units of its scarcest resource: what the other pods take, and the rest. A
pod that needs more than the rest has a share with both.
"""

from collections.abc import Iterator, Sequence
from functools import cache, partial, reduce

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cached import add_doubt, find_creation, is_settled
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.changes import Change, PodChanges
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, follow, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.amounts import Amounts, add_amounts, parse_amounts
from kubeproof.conformance.systems.kubernetes.objects.caches import Cached
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    HOSTNAME,
    Object,
    at,
    condition,
    has_ended,
    labels,
    node_of,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, CREATES, DELETES, REMOVES, SCHEDULER, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.cluster import is_for_default_scheduler
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.conformance.systems.kubernetes.rules.placement import (
    find_anti_affinity_keys,
    list_blocking_taints,
    suits_pod,
)
from kubeproof.conformance.systems.kubernetes.rules.pools import make_node_pool, sum_pod_requests
from kubeproof.models import scheduling as spec

NEEDS = "bindings by kube-scheduler, with the bodies of their nodes and of all pods there"
CHOICES = (
    "the scheduler may have any earlier version of a node, and counts only the pods that it has bound, or that were there when "
    "the new pod was created, and have not changed for a while"
)
OTHER_PROFILE = "another profile of the scheduler may have other filters, which the hypothesis default_filters excludes"


@cache
def _explain(*, exists: bool, fits: bool = True, is_repelled: bool = False, is_excluded: bool = False) -> Run:
    state: Tuples = {
        spec.node: [("share", "node"), ("others' share", "node")],
        spec.share: [("division", "pod", "share"), ("division", "others", "others' share")],
        spec.has: [("others' share", "taken"), ("share", "rest"), *list_if(not fits, ("share", "taken"))],
        spec.repels: list_if(is_repelled, ("pod", "others"), ("others", "pod")),
        spec.bound: [("others", "node")],
        spec.excludes: list_if(is_excluded, ("node", "pod")),
        spec.available: list_if(exists, "node"),
    }
    placement = {"s": "scheduler", "p": "pod", "n": "node"}
    calls: list[Proposal] = [
        ("start", {"s": "scheduler"}),
        *([("observe_node", {"s": "scheduler", "n": "node"})] if exists else []),
        ("assume", {"d": "division", **placement}),
        ("send_binding", placement),
        ("bind", placement),
    ]
    return Run.of(spec.scheduling, state, calls)


def _decide_binding(checker: StepChecker, write: Write, history: History) -> Decision:
    nodes = history.find_cached("nodes", ("", node_of(write.new)))
    decision = decide(checker, _iter_runs(write, history, nodes, is_fenced=True))
    if decision.rejection:
        decision = decide(checker, _iter_runs(write, history, nodes, is_fenced=False))._replace(is_unfenced=True)
    if decision.rejection and not is_for_default_scheduler(write.value):
        return decision._replace(caveat=OTHER_PROFILE)
    return add_doubt(decision, nodes)


def _iter_runs(write: Write, history: History, nodes: Cached, *, is_fenced: bool) -> Iterator[Run]:
    """Yield the run in the stored state, and then those for the least that the scheduler can have counted."""
    if not any(nodes):
        yield _explain(exists=False)
        return
    pods = history.before.list_on_node("pods", node_of(write.new))
    others = [pod for pod in pods if not has_ended(pod) and uid(pod) != uid(write.value)]
    yield _place([write.value], [[pod] for pod in others], next(filter(None, nodes)), history)
    since = find_creation(write, history)
    counted = [versions for pod in others if (versions := _list_counted(pod, write, history, since, is_fenced=is_fenced))]
    own = [pod for pod in history.find_cached("pods", make_object_key(write.value)) if pod and uid(pod) == uid(write.value)]
    for node in filter(None, nodes):
        yield _place([write.value, *own], counted, node, history)


def _list_counted(other: Object, binding: Write, history: History, since: int, *, is_fenced: bool) -> list[Object]:
    """Return the versions in which the sender of a binding may have counted another pod. There are none if it need not have."""
    cached = history.find_cached("pods", make_object_key(other), since)
    versions = [version for version in cached if version and uid(version) == uid(other)]
    writes = [version.write for version in iter_version_chain(cached.latest) if uid(version.write.value) == uid(other)]
    if not is_fenced:
        writes = [write for write in writes if not write.is_of_other_leader(binding)]
    is_own = at(other, "spec", "schedulerName") == at(binding.value, "spec", "schedulerName") and any(
        (write.change, write.actor, write.is_acknowledged) == (BINDS, SCHEDULER, True) for write in writes
    )
    was_there = is_settled(cached, history) and all(
        version and uid(version) == uid(other) and node_of(version) for version in cached
    )
    return versions if (is_own or was_there) and not any(map(has_ended, versions)) else []


def _place(own: Sequence[Object], others: Sequence[Sequence[Object]], node: Object, history: History) -> Run:
    """Return the run of a binding, with the most favourable of the versions of each pod."""
    requests = _take_least(own)
    total = reduce(add_amounts, map(_take_least, others), requests)
    # A resource that a node does not list may be that of an extender, or of a device.
    pool = make_node_pool(parse_amounts(at(node, "status", "allocatable")))._replace(unlisted=None)
    fits = not pool.find_shortages(requests, total)
    is_repelled = HOSTNAME in labels(node) and any(
        all(_repels(pod, other, history) for pod in own for other in versions) for versions in others
    )
    is_excluded = not any(suits_pod(node, pod) for pod in own)
    return _explain(exists=True, fits=fits, is_repelled=is_repelled, is_excluded=is_excluded)


def _take_least(versions: Sequence[Object]) -> Amounts:
    first, *rest = map(sum_pod_requests, versions)
    return (
        {resource: min(amount, *(each.get(resource, 0) for each in rest)) for resource, amount in first.items()}
        if rest
        else first
    )


def _repels(pod: Object, other: Object, history: History) -> bool:
    if "affinity" not in pod["spec"] and "affinity" not in other["spec"]:
        return False
    return HOSTNAME in find_anti_affinity_keys(pod, other, history.objects) | find_anti_affinity_keys(other, pod, history.objects)


def _follow_others(checker: StepChecker, write: Write, _history: History) -> Decision | None:
    if write.kind == "nodes" and (write.creates or write.new is None):
        return follow(checker, Run.of(spec.scheduling, {}, [("add_node" if write.creates else "delete_node", {"n": "node"})]))
    return None if write.new else follow(checker, Run.of(spec.scheduling, {}, [("delete", {"p": "pod"})]))


def _follow_taints(checker: StepChecker, write: Write, _history: History) -> Decision | None:
    """Map a change of taints for a pod that tolerates none."""
    is_tainted = bool(list_blocking_taints(write.value))
    if write.old is None or is_tainted == bool(list_blocking_taints(write.old)):
        return None
    return follow(checker, Run.of(spec.scheduling, {}, [("relabel", {"n": "node", "p": "pod", "is_excluded": is_tainted})]))


def _follow_rejection(checker: StepChecker, write: Write, _history: History) -> Decision | None:
    if condition(write.new, "PodScheduled").get("reason") != "Unschedulable":
        return None
    return follow(checker, Run.of(spec.scheduling, {}, [("reject_pod", {"s": "scheduler", "p": "pod"})]))


def _explain_change(change: Change) -> list[Run]:
    """Map what the API server checks of a binding, whoever has sent it."""
    if change.old is None or not change.binds:
        return []
    state: Tuples = {
        spec.in_flight: [("scheduler", "pod", "node")],
        spec.bound: list_if(change.old.node, ("pod", "other node")),
        spec.deleted: list_if(change.was_removed, "pod"),
    }
    return [Run.of(spec.scheduling, state, [("bind", {"s": "scheduler", "p": "pod", "n": "node"})])]


ORACLES = (
    VersionOracle("scheduling", partial(PodChanges, _explain_change), NEEDS),
    WriteOracle("scheduling", _decide_binding, NEEDS, ("pods",), (SCHEDULER,), (BINDS,), choices=CHOICES),
    WriteOracle("scheduling", _follow_rejection, NEEDS, ("pods",), (SCHEDULER,), (UPDATES,), is_selective=True),
    WriteOracle("scheduling", _follow_taints, NEEDS, ("nodes",), changes=(UPDATES,), is_selective=True),
    WriteOracle("scheduling", _follow_others, NEEDS, ("pods", "nodes"), changes=(CREATES, DELETES, REMOVES), is_selective=True),
)
