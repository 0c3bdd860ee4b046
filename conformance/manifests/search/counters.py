"""The values that the counters in the status of a workload can have, for invariants that `counting` decides.

A status lags, but each counter is a number of pods that the workload has had, so the bounds on its pods hold for it.
In a rollout, a Deployment adds up two statuses, which are from different moments. The lower bound still holds, since the
controller shrinks the old ReplicaSet by those same statuses, and that of the new one only grows.
"""

from collections.abc import Collection, Iterator
from itertools import product

from kubeproof.conformance.manifests.model.cluster.api import RESOURCES
from kubeproof.conformance.manifests.model.detail import WHOLE_SYNCS
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.model.world.world import Scope
from kubeproof.conformance.manifests.search.tally import Tally
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads

AVAILABLE, READY, ALL = "availableReplicas", "readyReplicas", "replicas"
UPDATED, UNAVAILABLE = "updatedReplicas", "unavailableReplicas"
COUNTERS = {"deployments": (AVAILABLE, READY, ALL, UPDATED, UNAVAILABLE), "statefulsets": (AVAILABLE, READY)}
FIELDS = {f"{resource}.status.{name}" for resource, names in COUNTERS.items() for name in names}


def reads_only_counters(scope: Scope) -> bool:
    """Whether the invariants of a scope see nothing change but counters for which the bounds hold."""
    if not scope.detail or not scope.detail.fields or not scope.detail.fields <= {*FIELDS, WHOLE_SYNCS}:
        return False
    event = scope.stages[-1].name
    if event not in DEFAULT_EVENTS or any(find_reads(invariant).includes("pods") for invariant in scope.invariants):
        return False
    if not _has_waiting_time(scope) or event not in ("upgrade", "drain", "rollout"):
        return True
    # A budget counts ready pods, so evictions need not wait until a replacement is available.
    return event == "rollout" and all(each.ref.kind == "Deployment" and each.is_restarted for each in scope.group.workloads)


def _has_waiting_time(scope: Scope) -> bool:
    return any(version["spec"].get("minReadySeconds") for workload in scope.group.workloads for version in workload.versions)


def can_bound_counters(scope: Scope, tally: Tally) -> bool:
    """Whether the counters of a workload stay within its bounds, even if it changes its size."""
    return not tally.is_resized or not (tally.is_corrected or _has_waiting_time(scope))


def generate_statuses(scope: Scope, tally: Tally, available: int, *, is_restored: bool) -> Iterator[dict[str, int]]:
    """Yield the counters that are read, as the only workload of a scope may report them with so many available pods."""
    [workload] = scope.group.workloads
    assert scope.detail
    replicas = max(tally.sizes)
    is_rolling = workload.ref.kind == "Deployment" and bool(scope.stages[-1].versions)
    at_least_available = range(available, (2 * replicas if is_rolling and len(tally.sizes) > 1 else replicas) + 1)
    values: dict[str, Collection[int]] = {
        AVAILABLE: [available],
        READY: at_least_available if _has_waiting_time(scope) else [available],
        ALL: at_least_available,
        UPDATED: range(0 if is_rolling else available, replicas + 1),
        UNAVAILABLE: range(max(0, replicas + tally.surge - available) + 1) if is_rolling else [replicas - available],
    }
    if is_restored:
        values = {name: [0 if name == UNAVAILABLE else available] for name in values}
    names = sorted(scope.detail.list_status_fields(RESOURCES[workload.ref.kind].plural))
    for counts in product(*[values[name] for name in names]):
        yield {name: count for name, count in zip(names, counts, strict=True) if count}  # The API omits a counter that is 0.
