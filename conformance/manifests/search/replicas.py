"""Queries the reference scheduler for the facts that the counting arguments of `bounds` start from.

`create_generation` lets a workload's controller create all pods of one version, and finds the nodes that they can use.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.model.events import Version
from kubeproof.conformance.manifests.model.state import NOWHERE, State
from kubeproof.conformance.manifests.model.steps.placing import compute_outlook
from kubeproof.conformance.manifests.model.steps.reconciling import Reconciling
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins.spread_constraints import Constraint, constraints_of

Names = frozenset[str]
"""A set of nodes, by their names."""


class Generation(NamedTuple):
    """The pods of one version, as its controller creates them in an empty cluster."""

    workload: Json
    state: State
    """All pods are pending, apart from those that admission rejects."""
    pods: Sequence[PodInfo]
    usable: Names
    """The nodes that take the first of them."""

    @property
    def constraints(self) -> tuple[Constraint, ...]:
        """The hard spread constraints."""
        return constraints_of(self.pods[0], "DoNotSchedule")


def create_generation(world: World, version: Version) -> Generation | None:
    """Return the pods of a version in a merged world, or None if there are none."""
    state = create_pods(world, version)
    if not state.waiting:
        return None
    found, _ = compute_outlook(world, state, NOWHERE, state.waiting[0])
    usable = frozenset([name for block, _ in found.bindings for name in world.topology.members[block]])
    workload = world.controllers.objects[world.controllers.apply_version(0, (), version)[0]]
    return Generation(workload, state, [world.scheduling.get_pod_info(pod) for pod in state.waiting], usable)


def create_pods(world: World, version: Version) -> State:
    """Run the controllers, without a scheduler, until they have created all pods of a version."""
    workloads = []
    for number, workload in enumerate(world.group.workloads):
        objects = world.controllers.apply_version(number, (), version)
        if workload.ref.kind == "StatefulSet":
            objects = (world.controllers.patch_spec(objects[0], podManagementPolicy="Parallel"),)
        workloads.append(objects)
    state = State((0,) * len(world.topology.nodes), (), tuple(workloads), ((),) * len(world.topology.zones))
    reconciling = Reconciling(world)
    while True:
        reconciles = reconciling.generate_reconciles(state, world.hosts.list_pods(state))
        move = next((move for reconcile in reconciles for move in reconciling.generate_moves(state, reconcile)), None)
        if move is None:
            return state
        state = move.state


def split_by_label(nodes: Iterable[ObjectInfo], key: str) -> list[Names]:
    """Return the domains of a label."""
    domains: dict[str, set[str]] = {}
    for node in nodes:
        if key in node.labels:
            domains.setdefault(node.labels[key], set()).add(node.name)
    return [*map(frozenset, domains.values())]
