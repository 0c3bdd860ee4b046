"""Evaluates users' CEL expressions on the states of the failover model: as invariants, or as the goal of a search by hand.

The invariants of a search decide how much its states keep (`simplifications`), and `observer` shows these states to them. A goal
is given when the states exist already, so it can read only phases, readiness, and counts that are computed from the pods.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import cache, partial
from typing import Any

from kubeproof.conformance.explore.system import Property
from kubeproof.conformance.systems.kubernetes.failover_model.checks.observer import Observer
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import GUARANTEES, HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import Given
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import Workload, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.simplifications import (
    choose_fidelity,
    explain_omission,
    explain_simplified,
    explain_undecidable,
    list_excluded_reductions,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES, Items
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Steps
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, Invariant, read_expression, read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words
from kubeproof.conformance.systems.kubernetes.invariants.listings import sort_lists
from kubeproof.conformance.systems.kubernetes.invariants.offences import View, find_offences
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.cel.syntax import Node

TRACKED = frozenset(
    (
        *("phase", "reason", "conditions", "replicas", "readyReplicas", "availableReplicas", "updatedReplicas"),
        *("unavailableReplicas", "desiredNumberScheduled", "numberReady", "numberAvailable", "numberUnavailable"),
        *("updatedNumberScheduled", "active", "ready", "succeeded", "failed", "completedIndexes"),
        *("currentHealthy", "desiredHealthy", "disruptionsAllowed"),
    )
)
"""The fields of statuses that every state has, or that can be computed from its pods."""
UNTRACKED_CONDITIONS = frozenset(
    (
        *("Available", "Progressing", "ReplicaFailure", "PodScheduled", "Initialized", "ContainersReady"),
        *("PodReadyToStartContainers", "DisruptionTarget", "DisruptionAllowed"),
    )
)


class Invariants:
    """The invariants of a scenario. No search can show that the `undecided` ones hold, and each has the reason."""

    def __init__(self, table: Mapping[str, Any], given: Given) -> None:
        """Raises InvalidInput."""
        written = read_invariants(table, "invariants", field="", taken=(*GUARANTEES, *HAZARDS), has_tables=True)
        resolved = [invariant.resolve(READABLE) for invariant in written]
        reasons = {invariant.name: explain_undecidable(invariant) for invariant in resolved}
        self.undecided = {name: f"{name} is not checked: {reason}" for name, reason in reasons.items() if reason}
        self._searched = {invariant.name: invariant for invariant in resolved if invariant.name not in self.undecided}
        for name, invariant in self._searched.items():
            if reason := explain_omission(invariant):
                self.undecided[name] = f"no violation of {name} was found, but one may exist: {reason}"
        self.fidelity = choose_fidelity([*self._searched.values()])
        self.excluded = list_excluded_reductions([*self._searched.values()])
        self._make_observer = cache(partial(Observer, given, self.fidelity))

    def define_properties(self, steps: Steps) -> list[Property]:
        """Return a property for each invariant that the search can evaluate."""

        @cache
        def has_converged(items: Items) -> bool:
            if not steps.settings.workload.has_converged(items) or select_collection(items, OUTAGES):
                return False
            return not self.fidelity.fields or not steps.syncs.list_fresh(items)  # A stored status may still have to catch up.

        def check(holds: Callable[[Items], bool], is_eventual: bool, state: State) -> bool:
            if is_eventual and (state.delays or not has_converged(state.items)):
                return True
            return holds(state.items)

        return [
            Property(name, _state_claim(invariant), partial(check, self._compile(invariant), invariant.is_eventual))
            for name, invariant in self._searched.items()
        ]

    def holds_for_real(self, name: str, stored: Sequence[Json]) -> bool:
        """Whether an invariant is true of a real cluster in which a Run was replayed. Raises InvalidInput."""
        invariant = self._searched[name]
        return is_true(invariant, self._make_observer().observe_real(stored))

    def _compile(self, invariant: Invariant) -> Callable[[Items], bool]:
        observer = self._make_observer()
        holds = cache(lambda items: is_true(invariant, observer.observe(items)))
        if not self.fidelity.is_observed:
            return holds
        # CEL is slow, and most states agree with an earlier one in the kinds that an invariant reads.
        collections = {kind.plural for kind in (*invariant.kinds, *invariant.subjects)}
        if invariant.reads_own_pods:
            collections |= {"pods", OUTAGES}
        return lambda items: holds(tuple([item for item in items if item.collection in collections]))


def compile_condition(expression: str, where: str = "--always", workload: Workload | None = None) -> Callable[[State], bool]:
    """Return whether an expression is true in a state. Without the model's `workload`, it reads the objects as they are stored.

    Raises InvalidInput, and so does the returned function if the expression has no value.
    """
    invariant = _read_condition(expression, where)
    if untracked := find_untracked(invariant):
        raise invariant.make_error(f"expected phases, readiness and counts, got {untracked[0]}, which this search does not keep")
    observer = Observer(workload.given if workload else Given(), Fidelity())
    holds = cache(lambda items: is_true(invariant, observer.observe(items)))
    return lambda state: holds(state.items)


def explain_missed_states(expression: str, where: str) -> str:
    """Return why a real cluster may meet a condition that no state of the model meets, or nothing. Raises InvalidInput."""
    return explain_simplified(_read_condition(expression, where))


def _read_condition(expression: str, where: str) -> Invariant:
    return read_expression(Invariant("condition", "", file=where), expression, lambda *_: None).resolve(READABLE)


def is_true(invariant: Invariant, view: View) -> bool:
    """Whether an invariant is true of some objects. Raises InvalidInput."""
    if invariant.resources:
        return next(find_offences(invariant, view), None) is None
    return invariant.holds(sort_lists(invariant, view.objects))


def find_untracked(invariant: Invariant) -> list[str]:
    """Return what an expression reads of statuses beyond the `TRACKED` fields."""
    tree = invariant.program.tree
    read = {_name_field(node) for node in tree.walk() if node.parts and _name_field(node.parts[0]) == "status"}
    names = [f"status.{name}" for name in sorted(read - TRACKED - {""})]
    if "conditions" in read:
        names += [f"the condition {name}" for name in sorted(list_words(tree) & UNTRACKED_CONDITIONS)]
    return names


def _state_claim(invariant: Invariant) -> str:
    when = "converged state" if invariant.is_eventual else "state"
    sentence = f"In every {when}, {' '.join(invariant.expression.split())}."
    return f"{sentence} {invariant.message.rstrip('.')}." if invariant.message else sentence


def _name_field(node: Node) -> str:
    """Return the field that a node reads in any of the forms a.b, has(a.b), a.?b and a["b"]."""
    if node.kind in ("select", "has"):
        return node.name
    if node.kind == "call" and node.name in ("_?._", "_[_]", "_[?_]") and isinstance(node.parts[1].value, str):
        return node.parts[1].value
    return ""
