"""Makes a refinement mapping of a function that explains one step by the states before and after it.

A state has no history, and names its pods anew at each step. So each step has its own elements: the pods and nodes that it
mentions, with the names from before. Specifications treat all elements alike, so these steps join to one behavior.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, World
from kubeproof.conformance.refinement.maps import Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.model.failover import faults
from kubeproof.conformance.systems.kubernetes.model.failover.items import Item
from kubeproof.conformance.systems.kubernetes.model.failover.state import BACKUP, REPLICA, State, renamed_state
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move
from kubeproof.conformance.systems.kubernetes.model.failover.system import Cluster
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import of
from kubeproof.models.logic.formulas import Function, Relation, Sort
from kubeproof.models.logic.specification import Specification

Proposal = tuple[str, dict[str, Any]]
"""An action with its arguments."""
Tuples = Mapping[Relation, Iterable[Any]]
"""All tuples for which each relation holds; for one of a single argument, its elements. Other relations are unknown."""


class Explained(NamedTuple):
    """A step in the terms of a specification. If no actions explain it, `calls` has the nearest ones, of which a guard fails."""

    elements: Mapping[Sort, Iterable[Any]]
    before: Tuples
    calls: Iterable[Proposal]
    after: Tuples
    values: Mapping[Function, Mapping[tuple[Any, ...], Any]] = {}


Explain = Callable[[State, Move, State], Explained]


def of_failover(specification: Specification, explain: Explain, leaves_out: Callable[[Cluster], list[str]]) -> RefinementMap:
    """Return the refinement mapping."""

    def read(model: Model, taken: Iterable[Transition]) -> Reading:
        cluster, abstract = _cluster(model), cache(_abstract)

        def translated(step: Transition) -> Abstract:
            _, state, event, _ = step
            assert isinstance(state, State)
            assert isinstance(event, Event)
            move = cluster.move(state, event)
            after = move.after
            for renaming in filter(None, reversed(move.renamings)):
                after = renamed_state(after, renaming.inverse)
            found = explain(state, move, after)
            return abstract(
                tuple([(sort, tuple(sorted({*elements}))) for sort, elements in found.elements.items()]),
                _frozen(found.before),
                tuple([Call(name, tuple(arguments.items())) for name, arguments in found.calls]),
                _frozen(found.after),
                tuple([(function, frozenset(values.items())) for function, values in found.values.items()]),
            )

        return Reading(World({}, {}, {}), [], [*taken], translated)

    def uncovered(model: Model) -> list[str]:
        return leaves_out(model.system) if isinstance(model.system, Cluster) else ["other systems than failover"]

    return RefinementMap(specification, uncovered, read)


def restores(cluster: Cluster) -> list[str]:
    """Name the restore of a backup, if the cluster has one."""
    return ["the restore of a backup"] if BACKUP in cluster.settings.keepers else []


def other_writers(cluster: Cluster) -> list[str]:
    """Name what breaks the assumption that one leader knows the outcome of all writes of its role (control_plane.ONE_WRITER)."""
    if cluster.fault not in (faults.NONE, faults.CRASH, faults.NODE):
        return [f"fault={cluster.fault}: it assumes a single leader, which knows the outcome of all writes"]
    return ["lists from an API server that lags"] if REPLICA in cluster.settings.keepers else []


def pods_of(state: State) -> dict[str, Item]:
    """Return the stored pods by their uids."""
    return {each.uid: each for each in of(state.items, "pods")}


def _cluster(model: Model) -> Cluster:
    assert isinstance(model.system, Cluster)
    return model.system


Frozen = tuple[tuple[Any, frozenset[Any]], ...]


def _frozen(tuples: Tuples) -> Frozen:
    return tuple([(each, frozenset(zip(some) if len(each.sorts) == 1 else some)) for each, some in tuples.items()])


def _abstract(
    elements: tuple[tuple[Sort, Sequence[Any]], ...], before: Frozen, calls: tuple[Call, ...], after: Frozen, values: Frozen
) -> Abstract:
    def known(relations: Frozen) -> Known:
        return Known({each: set(tuples) for each, tuples in relations}, {each: {()} for each, _ in relations})

    functions = {function: dict(pairs) for function, pairs in values}
    return Abstract(known(before), frozenset(), calls, known(after), frozenset(), dict(elements), functions)
