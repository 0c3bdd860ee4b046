"""Decides what has to stay healthy in a stage of an event: the Services and budgets that are healthy when it starts.

The `Promise` is part of each state of that stage, and `properties` compares it with the ready pods.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.model.default_rollouts import find_excesses
from kubeproof.conformance.manifests.model.events import Stage
from kubeproof.conformance.manifests.model.losses import find_failures, find_floors
from kubeproof.conformance.manifests.model.state import AVAILABLE, DEAD, PHASE, READY, TERMINATING, Promise, State
from kubeproof.conformance.manifests.model.world.budgets import Budgets
from kubeproof.conformance.manifests.model.world.templates import Template
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref


class _Pod(NamedTuple):
    """A pod that is not being deleted."""

    template: Template
    is_ready: bool


def make_promise(world: World, state: State, stage: Stage) -> Promise:
    """Return what has to stay healthy in a stage that starts from a converged state."""
    pods = [
        _Pod(world.templates.get(pod), pod & PHASE in (READY, AVAILABLE) and world.hosts.get_phase(state, slot) < DEAD)
        for pod, slot in world.hosts.list_pods(state)
        if pod & PHASE < TERMINATING
    ]
    ready = [pod.template for pod in pods if pod.is_ready]
    budgets = _find_met(world.budgets, state, Counter([number for template in ready for number in template.budgets]))
    carried = _carry_budgets(world, state, ready, budgets) if stage.versions else {}
    services, single_services = _classify_services(world, stage, pods, budgets)
    floors = dict(find_floors(world, state, stage, budgets))
    excesses = find_excesses(world, state, stage, budgets | carried)
    deepest = tuple([excess for excess in excesses if excess.floor < floors.get(excess.budget, excess.required)])
    floors |= {excess.budget: excess.floor for excess in deepest}
    return Promise(services, single_services, tuple(budgets.items()), tuple(carried.items()), tuple(floors.items()), deepest)


def _find_met(budgets: Budgets, state: State, healthy: Counter[int]) -> dict[int, int]:
    """Return the budgets that have a healthy pod and as many as they require, each with that requirement."""
    statuses = enumerate(budgets.compute_statuses(state))
    return {number: status.desired for number, status in statuses if healthy[number] >= max(1, status.desired)}


def _carry_budgets(world: World, state: State, ready: Iterable[Template], met: Collection[int]) -> dict[int, int]:
    """Return the budgets that were met before the change replaced their selectors, and that the new ones do not meet."""
    healthy = Counter([number for template in ready for number in template.former_budgets if number not in met])
    return _find_met(world.former_budgets, state, healthy) if healthy else {}


def _classify_services(
    world: World, stage: Stage, pods: Sequence[_Pod], budgets: Mapping[int, int]
) -> tuple[tuple[int, ...], tuple[int, ...]]:
    """Return the Services with a ready pod: those that must keep one, and those whose outage is only a note."""
    protecting = _find_protecting(world, stage, pods, budgets)
    promised = []
    single = []
    for number, service in enumerate(map(make_ref, world.group.services)):
        backends = _select_backends(number, stage, pods)
        if not any(pod.is_ready for pod in backends):
            continue
        only, *others = backends
        if others or not protecting.isdisjoint(only.template.budgets) or _counts_single_pod(world, stage, service):
            promised.append(number)
        else:
            single.append(number)
    return tuple(promised), tuple(single)


def _find_protecting(world: World, stage: Stage, pods: Iterable[_Pod], budgets: Mapping[int, int]) -> set[int]:
    """Return the budgets that require their only pod. They protect it from evictions, but nothing does from a failure."""
    if find_failures([stage]) and not world.inventory.problem.strict:
        return set()
    selected = Counter([number for pod in pods for number in pod.template.budgets])
    return {number for number, required in budgets.items() if required and selected[number] == 1}


def _select_backends(service: int, stage: Stage, pods: Sequence[_Pod]) -> list[_Pod]:
    """Return the pods that may serve a Service when a stage starts."""
    backends = [pod for pod in pods if service in pod.template.services]
    if stage.versions:
        # What a Service selects in the new version must not take away what it has in the deployed one.
        backends = [pod for pod in pods if service in pod.template.former_services] or backends
    if all(pod.template.needs.is_leader_only for pod in backends):  # Such a Service has one ready pod at most.
        return [pod for pod in backends if pod.is_ready]
    return backends


def _counts_single_pod(world: World, stage: Stage, service: Ref) -> bool:
    """Whether the outage of a Service is a violation although the group has only one pod for it."""
    problem = world.inventory.problem
    has_other_groups = service in world.group.shared
    is_caused_by_change = bool(stage.versions) and service in world.inventory.reroutings
    is_new = (world.scope.event, service) in problem.guarded
    return problem.single_replicas or has_other_groups or is_caused_by_change or is_new
