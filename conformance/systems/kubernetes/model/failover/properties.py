"""The guarantees of the control plane, and the hazards that Kubernetes allows, each with what prevents it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from functools import cache
from typing import NamedTuple

from kubeproof.conformance.explore.system import Property, Recoverable
from kubeproof.conformance.systems.kubernetes.model.failover.effects import BOUND_AGAIN, OVERWRITTEN
from kubeproof.conformance.systems.kubernetes.model.failover.faults import OUTAGE, RESTORE, STACKED, WRITES_LOST
from kubeproof.conformance.systems.kubernetes.model.failover.items import OUTAGES, Item, Items
from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import Workload, of, running_containers
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import JOBS, STATEFUL_SETS
from kubeproof.impl.controllers.pods import has_ended, is_active


class Hazard(NamedTuple):
    """What can happen, and the setting that prevents it."""

    sentence: str
    prevention: str


HAZARDS = {
    "more_pods": Hazard(
        "There are more pods than were ever requested.",
        "a ResourceQuota on `pods` rejects the surplus; the pods of a StatefulSet have fixed names, and are never created twice",
    ),
    "two_leaders": Hazard(
        "Two leaders of the same kind are active at the same time.",
        "none, as Kubernetes has no fencing; a shorter --leader-elect-renew-deadline shortens the time (kubeproof failover-time)",
    ),
    "overcommitted_node": Hazard(
        "A node has more pods than it has capacity for.",
        "none in the control plane; the kubelet rejects the second pod, so give every pod a controller that replaces it",
    ),
    "miscounted_job": Hazard(
        "A Job counts more successes than its pods have had.",
        "`completionMode: Indexed`, with which a Job records indexes instead of adding up pods",
    ),
    "outage": Hazard(
        "The control plane accepts no write until an administrator repairs it.",
        "three or more control-plane nodes and members of etcd, of which a majority survives",
    ),
    "lost_write": Hazard(
        "Acknowledged writes are lost.",
        "recover from the data of a surviving member (etcd --force-new-cluster); more frequent backups lose less",
    ),
    "duplicate_pod": Hazard(
        "After a restore, a pod or an ordinal of a StatefulSet runs twice.",
        "stop the containers on all nodes before the API servers start on the restored data",
    ),
}
PREVENTIONS = {name: each.prevention for name, each in HAZARDS.items()}
CONVERGES = "no_lost_pod"


def preventions(fault: str, faults: int, etcd: str) -> dict[str, str]:
    """Return what prevents each hazard. For an outage, that depends on how the control plane fails, and how often."""
    if fault == RESTORE:
        outage = "none, as this fault takes etcd's quorum at any size; fault=machine shows how many lost nodes a cluster survives"
    elif etcd == STACKED:
        outage = f"{2 * faults + 1} or more control-plane nodes, so that a majority of etcd's members survives"
    else:
        outage = f"{faults + 1} or more control-plane nodes, so that an API server survives"
    return PREVENTIONS | {"outage": outage}


class Facts(NamedTuple):
    """What the properties ask about the objects of a state."""

    has_surplus: bool
    is_overcommitted: bool
    pod_runs_twice: bool
    name_runs_twice: bool
    succeeded: int
    has_converged: bool


class Properties:
    """The properties for a workload of so many replicas."""

    def __init__(self, workload: Workload, replicas: int) -> None:
        self._workload, self._replicas = workload, replicas
        self._facts = cache(self._facts_of)

    def guarantees(self) -> tuple[Property, ...]:
        """Return what must always hold. A restore that loses writes voids what was promised about the lost ones."""
        facts = self._facts

        def bound_once(state: State) -> bool:
            return BOUND_AGAIN not in state.marks and (state.past.is_restored or not facts(state.items).pod_runs_twice)

        found = [
            Property("bound_once", "A pod is bound once, and runs on no other node.", bound_once),
            Property(
                "no_lost_write",
                "No write replaces or deletes what was acknowledged after its sender had read the object.",
                lambda state: OVERWRITTEN not in state.marks,
            ),
        ]
        ordinals = Property(
            "one_pod_per_ordinal",
            "The containers of at most one pod run for each ordinal of a StatefulSet.",
            lambda state: state.past.is_restored or not facts(state.items).name_runs_twice,
        )
        return (*found, *([ordinals] if self._workload.resource == STATEFUL_SETS else []))

    def hazards(self, *, may_stop: bool) -> tuple[Property, ...]:
        """Return the hazards that this cluster has the parts for."""
        facts = self._facts
        absent: dict[str, Callable[[State], bool]] = {
            "more_pods": lambda state: not facts(state.items).has_surplus,
            "two_leaders": lambda state: not state.past.former,
            "overcommitted_node": lambda state: not facts(state.items).is_overcommitted,
        }
        if self._workload.resource == JOBS:
            absent["miscounted_job"] = lambda state: facts(state.items).succeeded <= state.past.successes
        if may_stop:
            absent["outage"] = lambda state: OUTAGE not in state.marks
            absent["lost_write"] = lambda state: WRITES_LOST not in state.marks
            absent["duplicate_pod"] = lambda state: not (state.past.is_restored and facts(state.items).name_runs_twice)
        return tuple([Property(name, HAZARDS[name].sentence, holds) for name, holds in absent.items()])

    def convergence(self, without: Iterable[str]) -> Recoverable:
        """Return the property that the workload can converge from every state."""
        sentence = "The workload can converge again, without further faults and without help from users."
        return Recoverable(CONVERGES, sentence, lambda state: self._facts(state.items).has_converged, without=tuple(without))

    def _facts_of(self, items: Items) -> Facts:
        pods, running, own = of(items, "pods"), running_containers(items), self._workload.own(items)
        return Facts(
            has_surplus=any(count > self._requested(own, owner) for owner, count in _active(items)),
            is_overcommitted=_repeats([each.node for each in pods if each.node and not has_ended(each.value)]),
            pod_runs_twice=_repeats([each.uid for each in running]),
            name_runs_twice=_repeats([each.name for each in running]),
            succeeded=own.value["status"].get("succeeded", 0),
            has_converged=self._workload.has_converged(items) and not of(items, OUTAGES),
        )

    def _requested(self, own: Item, owner: Item) -> int:
        """Return the most pods that an owner was ever asked for: the new ReplicaSet of a Deployment only grows."""
        wanted: int = own.value["spec"][self._workload.size_field]
        is_new = owner is not own and fields.image(owner.value["spec"]["template"]) == fields.image(own.value["spec"]["template"])
        return owner.value["spec"]["replicas"] if is_new and wanted == self._replicas else max(wanted, self._replicas)


def _active(items: Items) -> list[tuple[Item, int]]:
    """Return each owner of active pods with their number."""
    counts = Counter([each.owner for each in of(items, "pods") if is_active(each.value)])
    return [(each, counts[each.uid]) for each in items if each.collection != OUTAGES and each.uid in counts]


def _repeats(values: list[str]) -> bool:
    return len({*values}) < len(values)
