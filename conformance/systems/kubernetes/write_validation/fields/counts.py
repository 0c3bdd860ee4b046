"""The numbers in a status. Each has bounds that follow from the other numbers, and from the known objects that it counts.

Unseen objects can only raise a count. If there may be some, the totals of earlier statuses say how many at most, since an object
that no request mentions was in these, too.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import cache
from itertools import chain, islice
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.partial import (
    ANNOTATIONS,
    CONDITIONS,
    DELETION,
    GENERATION,
    LABELS,
    MIN_READY,
    OWNERS,
    PHASE,
    SPEC,
    STATUS,
    TEMPLATE,
    Field,
)
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Bound, Difference
from kubeproof.conformance.systems.kubernetes.write_validation.calls import read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_stored
from kubeproof.conformance.systems.kubernetes.write_validation.dependence import WITNESSES
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence, Undetermined
from kubeproof.conformance.systems.kubernetes.write_validation.worlds import START_S
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import (
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    STATEFUL_SETS,
    Object,
    Resource,
)
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Key, by_controller
from kubeproof.impl.controllers.adoption import labels_of, selects
from kubeproof.impl.controllers.deployment_revisions import revision_of
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.controllers.pods import condition, is_active, is_ready, phase
from kubeproof.impl.controllers.rollout import DESIRED, available, rollout_of, size, template_of


class _Count(NamedTuple):
    """What one dependent adds to a count, and the fields that decide it. With `is_exact` false, it may add less."""

    weigh: Callable[[Object], int]
    fields: tuple[Field, ...] = ()
    is_exact: bool = True


def _add_up(name: str, *, is_exact: bool = True) -> _Count:
    return _Count(lambda replica_set: at(replica_set, "status", name) or 0, (STATUS,), is_exact)


_SOME = _Count(lambda _pod: 1, is_exact=False)
_SOME_READY = _Count(is_ready, (CONDITIONS,), is_exact=False)
_ACTIVE = {
    "replicas": _Count(is_active, (DELETION, PHASE)),
    "readyReplicas": _Count(lambda pod: is_active(pod) and is_ready(pod), (DELETION, PHASE, CONDITIONS)),
}
COUNTS: dict[Resource, dict[str, _Count]] = {
    REPLICA_SETS: _ACTIVE,
    REPLICATION_CONTROLLERS: _ACTIVE,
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
    REPLICATION_CONTROLLERS: _OF_REPLICAS | {"fullyLabeledReplicas": "replicas"},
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
    _require_counted(evidence)
    unseen = cache(lambda: _bound_unseen(evidence, chain([evidence], evidence.iter_earlier_witnesses())))
    counts = COUNTS[call.resource]
    for name, count in counts.items():
        yield from _expect(evidence, name, *_bound(evidence, count, _read(evidence, name), unseen))
    if call.resource == REPLICA_SETS:
        with suppress(Undetermined):
            counts = counts | {"fullyLabeledReplicas": _count_labeled(evidence)}
    # Two counts come from the same cache, so their difference is bounded more tightly than either.
    for part, whole in SUBSETS.get(call.resource, {}).items():
        if all(name in counts and counts[name].is_exact for name in (part, whole)):
            total = _read(evidence, whole)
            low, high = _bound(evidence, _subtract(counts[whole], counts[part]), total - _read(evidence, part), unseen)
            yield from _expect(evidence, part, total - high, total - low)


def check_updated(evidence: Evidence) -> Iterator[Difference]:
    """Check the updated pods of a Deployment. Only the ReplicaSet with its template and revision has any, and no unseen one."""
    _require_counted(evidence)
    owner = _get_synced(evidence)
    revisions: set[int] = set()
    high: float = 0
    for key in evidence.select_keys(REPLICA_SETS, by_controller, owner["metadata"]["uid"]):
        shown = evidence.list_shown(REPLICA_SETS, key)
        alike = [state for state in shown if template_of(state) == template_of(owner)]
        if shown and not alike:
            continue
        revisions.update(map(revision_of, alike))
        try:
            high = max(high, *[at(state, "status", "replicas") or 0 for state in evidence.list_states(REPLICA_SETS, key, STATUS)])
        except Undetermined:
            high = max(high, _bound_unrecorded(evidence, key))
    if revision_of(owner) in revisions:
        yield from _expect(evidence, "updatedReplicas", 0, high)


def list_vanished(evidence: Evidence) -> Iterator[Difference]:
    """Yield a total with pods that the next statuses lack, although no request has removed them."""
    later = [
        witness
        for witness in islice(evidence.iter_later_witnesses(), WITNESSES)
        if _read(witness, "replicas") < _read(evidence, "replicas") and evidence.has_all_removals(witness.call.began)
    ]
    if later:
        _require_counted(evidence)
        _, high = _count_known(evidence, COUNTS[evidence.call.resource]["replicas"])
        yield from _expect(evidence, "replicas", 0, high + _bound_unseen(evidence, later))


def check_availability(evidence: Evidence) -> Iterator[Difference]:
    """Check the condition Available of a Deployment against its counts."""
    body = evidence.call.body
    found = condition(body, "Available")
    if found and _has_recounted(evidence):
        rollout = rollout_of(body, ())
        wanted = str(_read(evidence, "availableReplicas") >= rollout.replicas - rollout.max_unavailable)
        if found["status"] != wanted:
            yield Difference((*CONDITIONS, "[Available]", "status"), found["status"], wanted)


def check_spare(evidence: Evidence) -> Iterator[Difference]:
    """Check that a rolling update takes no more available pods from a ReplicaSet than its Deployment can spare."""
    call = evidence.call
    old = next((old for old in evidence.list_shown(REPLICA_SETS, call.key) if read_revision(old) == call.base), None)
    if old is None or size(call.body) >= min(size(old), available(old)):
        return
    status = next(filter(_has_recounted, evidence.iter_earlier_statuses()), None)
    if status is None or not evidence.has_all_changes(status.since, call.began):
        raise Undetermined
    _require_counted(status)
    uid = _get_synced(status)["metadata"]["uid"]
    if controller_of(old) != uid or _bound_unseen(status, chain([status], status.iter_earlier_witnesses())):
        raise Undetermined
    owners = evidence.list_values(DEPLOYMENTS, status.call.key, SPEC, uid=uid)
    keys = evidence.select_keys(REPLICA_SETS, by_controller, uid)
    siblings = [evidence.list_values(REPLICA_SETS, key, SPEC, STATUS, ANNOTATIONS) for key in keys]
    if not all(_is_rolling(owner, chain([old], *siblings)) for owner in owners):
        raise Undetermined
    rollouts = [rollout_of(owner, ()) for owner in owners]
    needed = min(rollout.replicas - rollout.max_unavailable for rollout in rollouts)
    spare = max(0, sum(max(map(available, states)) for states in siblings) - needed)
    least = min(needed, size(old) - spare, available(old) - spare)
    if size(call.body) < least:
        yield Difference((*SPEC, "replicas"), size(call.body), Bound(f"at least {least}"))


def _is_rolling(deployment: Object, replica_sets: Iterable[Object]) -> bool:
    """Whether a sync takes a step of a rolling update. Scaling ignores maxUnavailable (isScalingEvent)."""
    spec = deployment["spec"]
    is_scaled = any(size(state) and at(state, *ANNOTATIONS, DESIRED) != str(spec["replicas"]) for state in replica_sets)
    return not is_scaled and not spec.get("paused") and spec["strategy"]["type"] == "RollingUpdate"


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


def _require_counted(evidence: Evidence) -> None:
    """Raise Undetermined unless a status has counted its dependents, and the logs have their writes."""
    subresources = ("status",) if evidence.is_presumed and evidence.call.resource == DEPLOYMENTS else ("", "status")
    is_logged = {(_find_counted(evidence), name) for name in subresources} <= evidence.store.written
    if not (is_logged or _has_unchanged_dependents(evidence)) or not _has_recounted(evidence):
        raise Undetermined


def _has_unchanged_dependents(evidence: Evidence) -> bool:
    resource = _find_counted(evidence)
    uid = _get_synced(evidence)["metadata"]["uid"]
    keys = evidence.select_keys(resource, by_controller, uid)
    are_unchanged = bool(keys) and all(evidence.is_unchanged(resource, key) for key in keys)
    return are_unchanged and evidence.has_all(resource, by_controller, uid)


def _has_recounted(evidence: Evidence) -> bool:
    """Whether a status has new counts. A Deployment's that records a revision or a pause repeats the stored ones."""
    call = evidence.call
    if call.resource != DEPLOYMENTS:
        return True
    changes = compare_stored(call, evidence.store)
    if changes is None:
        # A revision and a pause follow from a change of the spec, which the stored status has not observed.
        return evidence.is_presumed and _read(evidence, "observedGeneration") == at(call.body, *GENERATION)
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


def _bound(evidence: Evidence, count: _Count, logged: int, unseen: Callable[[], float]) -> tuple[float, float]:
    """Return the bounds of a count. The costly upper one is only computed if a logged value may exceed it."""
    low, high = _count_known(evidence, count)
    return low, high + unseen() if logged > high else inf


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
            high += 1 if resource == PODS else _bound_unrecorded(evidence, key)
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


def _bound_unseen(evidence: Evidence, witnesses: Iterable[Evidence]) -> float:
    """Return how many pods a status may count besides the known ones, by the totals of some statuses."""
    call = evidence.call
    uid = _get_synced(evidence)["metadata"]["uid"]
    if evidence.has_all(_find_counted(evidence), by_controller, uid):
        return 0
    total = COUNTS[call.resource].get("replicas")
    if total is None or not evidence.has_all_changes(evidence.since, call.began):
        return inf
    bounds = [inf]
    for witness in witnesses:
        with suppress(Undetermined):
            period = min(witness.since, evidence.since), max(witness.call.began, call.began)
            if witness.has_all_changes(*period) and _has_recounted(witness) and _get_synced(witness)["metadata"]["uid"] == uid:
                bounds.append(max(0, _read(witness, "replicas") - _count_known(witness, total)[0]))
    return min(bounds)


def _bound_unrecorded(evidence: Evidence, key: Key) -> float:
    """Return how many pods a ReplicaSet has presumably reported before its first logged status: these, and all written ones."""
    store = evidence.store
    if not evidence.is_presumed or store.is_disturbed(evidence.call.began):
        return inf
    known = [version for version in store.list_versions(REPLICA_SETS, key) if version.value and not version.lack]
    if not known or known[0].began < store.start + START_S:
        return inf
    until = max(known[0].ended, evidence.call.began)
    if not evidence.has_all_removals(until):
        return inf
    pods = store.select_keys(PODS, by_controller, at(known[0].value, "metadata", "uid"), store.start, until)
    # A pod that only a snapshot or a read shows has not changed, so it is in both statuses or in neither.
    written = [pod for pod in pods if any(version.call.method != "GET" for version in store.list_versions(PODS, pod))]
    reported: int = at(known[0].value, "status", "replicas") or 0
    return reported + len(written)
