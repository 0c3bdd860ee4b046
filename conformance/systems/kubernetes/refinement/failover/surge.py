"""The sizes of a Deployment's ReplicaSets, in the terms of models/surge.py. Its controller has observed all of them."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import SCALINGS, Move
from kubeproof.conformance.systems.kubernetes.model.failover.system import Cluster
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import of
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import Explained, Proposal, of_failover, other_writers
from kubeproof.impl.client.requests import DEPLOYMENTS
from kubeproof.models import surge as spec


def _explain(before: State, _move: Move, after: State) -> Explained:
    (own,) = of(before.items, DEPLOYMENTS.plural)
    limit = own.value["spec"]["replicas"] + own.value["spec"]["strategy"]["rollingUpdate"]["maxSurge"]
    old, new = (
        {each.uid: each.value["spec"]["replicas"] for each in of(state.items, "replicasets")} for state in (before, after)
    )
    first = dict(enumerate([uid for uid, size in old.items() for _ in range(size)]))
    holders, calls = dict(first), list[Proposal]()
    for uid, size in old.items():
        for place in [place for place, holder in first.items() if holder == uid][new.get(uid, 0) : size]:
            calls.append(("shrink", {"o": holders.pop(place), "x": place}))
    for uid, size in new.items():
        for _ in range(old.get(uid, 0), size):
            place = min({*range(len(holders) + 1)} - holders.keys())
            holders[place] = uid
            calls += [("observe", {}), ("grow", {"o": uid, "x": place})]
    start, end = ({spec.allowed: range(limit), spec.given: [(uid, x) for x, uid in some.items()]} for some in (first, holders))
    return Explained({spec.ReplicaSet: old | new, spec.Place: [*range(limit), *first, *holders]}, start, calls, end)


def _leaves_out(cluster: Cluster) -> list[str]:
    if cluster.settings.workload.resource != DEPLOYMENTS:
        return ["other workloads than deployment"]
    return other_writers(cluster) + [SCALINGS] * (SCALINGS in cluster.settings.allowed)


SURGE = of_failover(spec.surge, _explain, _leaves_out)
