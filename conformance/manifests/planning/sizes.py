"""Chooses the sizes of an autoscaled workload that matter to the built-in properties.

The need for capacity, quota and separate nodes grows with the replicas, so the maximum is its worst case. But percentages are
rounded, and pods do not divide evenly among zones, so a size between the limits can fail although both limits pass. Of the sizes
that agree in all those comparisons, the smallest stands for the others.
"""

from collections.abc import Collection, Iterator, Sequence
from math import ceil

from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.workloads import REPLICAS_MAX, Workload
from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.controllers.rollout import Rollout
from kubeproof.impl.scheduler.plugins.spread_constraints import constraints_of

DEFAULT_UNAVAILABLE = "25%"
"""The `maxUnavailable` of a Deployment that names none."""


def list_turning_sizes(inventory: Inventory, workload: Workload, sizes: range, known: Collection[int]) -> list[int]:
    """Return the sizes below the maximum at which a comparison comes out as for no smaller one, and no `known` one."""
    pod = inventory.samples[workload][-1]
    budgets = [budget["spec"] for budget in inventory.covering[workload]]
    failures = len(inventory.nodes), inventory.domain_counts[ZONE]
    spreads = [inventory.domain_counts[constraint.key] for constraint in constraints_of(pod, "DoNotSchedule")]
    smallest: dict[tuple[object, ...], int] = {}
    for replicas in (*known, *sizes[:-1][:REPLICAS_MAX]):
        shares = [(replicas < domains, replicas % domains == 0) for domains in spreads]
        smallest.setdefault((*_compare_losses(workload.versions[-1], replicas, budgets, failures), *shares), replicas)
    return [replicas for replicas in smallest.values() if replicas not in known]


def _compare_losses(workload: Json, replicas: int, budgets: Sequence[Json], failures: Sequence[int]) -> Iterator[bool]:
    """Compare what an eviction, a rollout and the loss of one of so many domains take with what each budget can spare."""
    replaced = count_replaced(workload, replicas)
    yield replaced == replicas
    for budget in budgets:
        spare = count_spare(budget, replicas)
        for lost in (0, 1, replaced, replicas, *[ceil(replicas / domains) for domains in failures]):
            yield lost > spare
        yield replaced > spare and is_within_default(workload, replicas)


def count_spare(budget: Json, replicas: int) -> int:
    """Return by how many pods some replicas exceed what the spec of a budget requires."""
    if budget.get("maxUnavailable") is None:
        return replicas - pods_of_limit(budget.get("minAvailable"), replicas, rounds_up=True)
    return pods_of_limit(budget["maxUnavailable"], replicas, rounds_up=True)


def is_within_default(workload: Json, replicas: int) -> bool:
    """Whether a workload is a Deployment whose rollout takes no more of so many replicas than the default strategy."""
    most = pods_of_limit(DEFAULT_UNAVAILABLE, replicas, rounds_up=False)
    return workload["kind"] == "Deployment" and count_replaced(workload, replicas) <= most


def count_replaced(workload: Json, replicas: int) -> int:
    """Return how many pods a rollout may take away at a time."""
    if workload["kind"] == "Deployment":
        rollout = Rollout({"spec": workload["spec"] | {"replicas": replicas}}, None, ())
        return replicas if rollout.recreates else rollout.max_unavailable
    limits = workload["spec"].get("updateStrategy", {}).get("rollingUpdate") or {}
    return min(replicas, max(1, pods_of_limit(limits.get("maxUnavailable"), replicas, rounds_up=False)))
