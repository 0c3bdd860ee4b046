"""The numbers in a status. Each has bounds that follow from the other numbers, and from the known objects that it counts.

Unseen objects can only raise a count. If there may be some, the totals of earlier statuses say how many at most, since an object
that no request mentions was in these, too.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.explain.accounts import Bound, Difference
from kubeproof.conformance.systems.kubernetes.explain.comparison import compare_stored
from kubeproof.conformance.systems.kubernetes.explain.fields.evidence import (
    CONDITIONS,
    DELETION,
    LABELS,
    MIN_READY,
    OWNERS,
    PHASE,
    SPEC,
    TEMPLATE,
    Evidence,
    Undetermined,
)
from kubeproof.conformance.systems.kubernetes.explain.unknown_versions import GENERATION, STATUS, Field
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import DAEMON_SETS, DEPLOYMENTS, JOBS, PODS, REPLICA_SETS, STATEFUL_SETS, Object, Resource
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import by_controller
from kubeproof.impl.controllers.adoption import labels_of, selects
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.controllers.pods import condition, is_active, is_ready, phase
from kubeproof.impl.controllers.rollout import rollout_of


class _Count(NamedTuple):
    """What one dependent adds to a count, and the fields that decide it. With `is_exact` false, it may add less."""

    weigh: Callable[[Object], int]
    fields: tuple[Field, ...] = ()
    is_exact: bool = True


def _add_up(name: str, *, is_exact: bool = True) -> _Count:
    return _Count(lambda replica_set: at(replica_set, "status", name) or 0, (STATUS,), is_exact)


_SOME = _Count(lambda _pod: 1, is_exact=False)
_SOME_READY = _Count(is_ready, (CONDITIONS,), is_exact=False)
COUNTS: dict[Resource, dict[str, _Count]] = {
    REPLICA_SETS: {
        "replicas": _Count(is_active, (DELETION, PHASE)),
        "readyReplicas": _Count(lambda pod: is_active(pod) and is_ready(pod), (DELETION, PHASE, CONDITIONS)),
    },
    STATEFUL_SETS: {
        "replicas": _Count(lambda _pod: 1, (DELETION,)),
        "readyReplicas": _Count(lambda pod: phase(pod) == "Running" and is_ready(pod), (PHASE, CONDITIONS)),
    },
    DEPLOYMENTS: {
        **{name: _add_up(name) for name in ("replicas", "readyReplicas", "availableReplicas")},
        "updatedReplicas": _add_up("replicas", is_exact=False),
    },
    DAEMON_SETS: {"currentNumberScheduled": _SOME, "numberReady": _SOME_READY},
    JOBS: {"ready": _SOME_READY},
}
_OF_REPLICAS = {"readyReplicas": "replicas", "availableReplicas": "readyReplicas", "updatedReplicas": "replicas"}
SUBSETS = {
    REPLICA_SETS: _OF_REPLICAS | {"fullyLabeledReplicas": "replicas"},
    STATEFUL_SETS: _OF_REPLICAS | {"currentReplicas": "replicas"},
    DEPLOYMENTS: _OF_REPLICAS,
    DAEMON_SETS: {
        "currentNumberScheduled": "desiredNumberScheduled",
        "updatedNumberScheduled": "currentNumberScheduled",
        "numberReady": "currentNumberScheduled",
        "numberAvailable": "numberReady",
    },
}
"""For a count, another one that includes all that it counts."""
AVAILABLE = {REPLICA_SETS: "availableReplicas", STATEFUL_SETS: "availableReplicas", DAEMON_SETS: "numberAvailable"}


def check_subsets(evidence: Evidence) -> Iterator[Difference]:
    """Check the counts of a workload against each other."""
    resource = evidence.call.resource
    for part, whole in SUBSETS[resource].items():
        yield from _expect(evidence, part, 0, _read(evidence, whole))
    if resource == DAEMON_SETS:
        rest = _read(evidence, "desiredNumberScheduled") - _read(evidence, "numberAvailable")
        yield from _expect(evidence, "numberUnavailable", rest, rest)
    if resource in AVAILABLE and not any(at(state, *MIN_READY) for state in _list_synced(evidence, MIN_READY)):
        yield from _expect(evidence, AVAILABLE[resource], _read(evidence, SUBSETS[resource][AVAILABLE[resource]]), inf)


def check_generation(evidence: Evidence) -> Iterator[Difference]:
    """Check that a status has observed no generation that is yet to come, and none that every cache has replaced."""
    if generation := at(_get_synced(evidence), *GENERATION):
        yield from _expect(evidence, "observedGeneration", 0, generation)
    observed = [at(state, "status", "observedGeneration") or 0 for state in _list_synced(evidence, STATUS)]
    yield from _expect(evidence, "observedGeneration", min([*observed, generation or 0]), inf)


def check_dependents(evidence: Evidence) -> Iterator[Difference]:
    """Check the counts of a workload against its known pods or ReplicaSets."""
    call = evidence.call
    if call.resource == DEPLOYMENTS and not _has_recounted(evidence):
        return
    if not {(_find_counted(evidence), subresource) for subresource in ("", "status")} <= evidence.store.written:
        raise Undetermined
    counts = COUNTS[call.resource]
    for name, count in counts.items():
        yield from _expect(evidence, name, *_bound(evidence, count, _read(evidence, name)))
    if call.resource == REPLICA_SETS:
        with suppress(Undetermined):
            counts = counts | {"fullyLabeledReplicas": _count_labeled(evidence)}
    # Two counts come from the same cache, so their difference is bounded more tightly than either.
    for part, whole in SUBSETS.get(call.resource, {}).items():
        if all(name in counts and counts[name].is_exact for name in (part, whole)):
            total = _read(evidence, whole)
            low, high = _bound(evidence, _subtract(counts[whole], counts[part]), total - _read(evidence, part))
            yield from _expect(evidence, part, total - high, total - low)


def check_availability(evidence: Evidence) -> Iterator[Difference]:
    """Check the condition Available of a Deployment against its counts."""
    body = evidence.call.body
    found = condition(body, "Available")
    if found and _has_recounted(evidence):
        rollout = rollout_of(body, ())
        wanted = str(_read(evidence, "availableReplicas") >= rollout.replicas - rollout.max_unavailable)
        if found["status"] != wanted:
            yield Difference((*CONDITIONS, "[Available]", "status"), found["status"], wanted)


def check_budget(evidence: Evidence) -> Iterator[Difference]:
    """Check what a disruption budget computes from its counts. After a failure it keeps them, and allows nothing."""
    budget = evidence.call.body
    if at(condition(budget, "DisruptionAllowed"), "reason") not in ("SufficientPods", "InsufficientPods"):
        return
    expected = _read(evidence, "expectedPods")
    spare = max(0, _read(evidence, "currentHealthy") - _read(evidence, "desiredHealthy")) if expected else 0
    yield from _expect(evidence, "disruptionsAllowed", spare, spare)
    if isinstance(at(budget, *SPEC, "minAvailable"), int):
        yield from _expect(evidence, "currentHealthy", 0, expected)
    if (limit := at(budget, *SPEC, "maxUnavailable")) is not None:
        desired = max(0, expected - pods_of_limit(limit, expected, rounds_up=True))
    else:
        desired = pods_of_limit(at(budget, *SPEC, "minAvailable") or 0, expected, rounds_up=True)
    yield from _expect(evidence, "desiredHealthy", desired, desired)


def _read(evidence: Evidence, name: str) -> int:
    return at(evidence.call.body, "status", name) or 0


def _expect(evidence: Evidence, name: str, low: float, high: float) -> Iterator[Difference]:
    logged = _read(evidence, name)
    if logged > high:
        yield Difference(("status", name), logged, high if low == high else Bound(f"at most {high}"))
    elif logged < low:
        yield Difference(("status", name), logged, low if low == high else Bound(f"at least {low}"))


def _has_recounted(evidence: Evidence) -> bool:
    """Whether a Deployment's status has new counts. One that records a revision or a pause repeats the stored ones."""
    changes = compare_stored(evidence.call, evidence.store) or ()
    return any(change.path[-1].endswith(("eplicas", "observedGeneration")) and change.path[:-1] == STATUS for change in changes)


def _get_synced(evidence: Evidence) -> Object:
    """Return the written object, unless the status may be that of a predecessor: a retry writes to whatever has the name."""
    call = evidence.call
    written: Object = call.body
    uid = at(written, "metadata", "uid")
    created = at(written, "metadata", "creationTimestamp")
    if not uid or not created:
        raise Undetermined
    is_recent = seconds(created) + 1 >= evidence.since
    if is_recent and any(state["metadata"]["uid"] != uid for state in evidence.list_values(call.resource, call.key)):
        raise Undetermined
    return written


def _list_synced(evidence: Evidence, *fields: Field) -> list[Object]:
    call = evidence.call
    return evidence.list_values(call.resource, call.key, *fields, uid=_get_synced(evidence)["metadata"]["uid"])


def _find_counted(evidence: Evidence) -> Resource:
    return REPLICA_SETS if evidence.call.resource == DEPLOYMENTS else PODS


def _count_labeled(evidence: Evidence) -> _Count:
    labels, *others = [labels_of(at(state, *TEMPLATE)) for state in _list_synced(evidence, TEMPLATE)]
    if any(other != labels for other in others):
        raise Undetermined
    return _Count(lambda pod: is_active(pod) and labels.items() <= labels_of(pod).items(), (DELETION, PHASE))


def _subtract(whole: _Count, part: _Count) -> _Count:
    return _Count(lambda value: whole.weigh(value) - part.weigh(value), whole.fields + part.fields)


def _bound(evidence: Evidence, count: _Count, logged: int) -> tuple[float, float]:
    """Return the bounds of a count. The costly upper one is only computed if a logged value may exceed it."""
    low, high = _count_known(evidence, count)
    return low, high + _bound_unseen(evidence) if logged > high else inf


def _count_known(evidence: Evidence, count: _Count) -> tuple[float, float]:
    """Return the least and the most that the known dependents add to a count. An orphan may be adopted in the same sync."""
    owner = _get_synced(evidence)
    resource = _find_counted(evidence)
    low: float = 0
    high: float = 0
    for key in evidence.select_keys(resource, by_controller, owner["metadata"]["uid"]):
        try:
            states = evidence.list_states(resource, key, OWNERS, LABELS, *count.fields)
        except Undetermined:
            high += 1 if resource == PODS else inf
            continue
        weights = [count.weigh(state) if state else 0 for state in states]
        high += max(weights)
        if count.is_exact and all(state and _is_member(owner, state) for state in states):
            low += min(weights)
    return low, high


def _is_member(owner: Object, value: Object) -> bool:
    prefix, _, ordinal = value["metadata"]["name"].rpartition("-")
    if owner.get("kind") == "StatefulSet" and not (prefix == owner["metadata"]["name"] and ordinal.isdecimal()):
        return False
    return controller_of(value) == owner["metadata"]["uid"] and selects(owner, value)


def _bound_unseen(evidence: Evidence) -> float:
    """Return how many pods a status may count besides the known ones."""
    call = evidence.call
    uid = _get_synced(evidence)["metadata"]["uid"]
    if evidence.has_all(_find_counted(evidence), by_controller, uid):
        return 0
    total = COUNTS[call.resource].get("replicas")
    if total is None:
        return inf
    bounds = [inf]
    for witness in evidence.list_witnesses():
        with suppress(Undetermined):
            period = min(witness.since, evidence.since), max(witness.call.began, call.began)
            is_comparable = witness.has_all_changes(*period) and evidence.has_all_changes(*period)
            is_fresh = call.resource != DEPLOYMENTS or _has_recounted(witness)
            if is_comparable and is_fresh and _get_synced(witness)["metadata"]["uid"] == uid:
                bounds.append(max(0, _read(witness, "replicas") - _count_known(witness, total)[0]))
    return min(bounds)
