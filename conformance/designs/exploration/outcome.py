"""Says what a search of a design has found: each violation with whether it needs a fault, and what a pass would not cover."""

from collections.abc import Collection, Iterator
from contextlib import suppress
from itertools import islice
from typing import Any, NamedTuple

from kubeproof.conformance.designs.checker.properties import PropertyMonitor
from kubeproof.conformance.designs.checker.tally import Violation
from kubeproof.conformance.designs.exploration.controllers import find_controllers
from kubeproof.conformance.designs.exploration.model import holds, make_model
from kubeproof.conformance.designs.exploration.system import DesignedSystem, State
from kubeproof.conformance.explore.graph import Way, replay_states
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.plain import make_initial_state
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.decisions import Origin
from kubeproof.models.typed_store.terms import FLAG, Field

_GIVEN = ("name", "namespace", "uid", "deleting", "owner")
"""The fields that a kind has without a declaration."""


class Found(NamedTuple):
    """A violated property or goal, or a hazard. `way` is a shortest path of the worst sort, by these two flags."""

    property: str
    needs_fault: bool
    is_hazard: bool
    """Whether each path that violates it has a fault that the design declares for it."""
    way: Way
    violation: Violation


class Outcome(NamedTuple):
    """What a search has found."""

    found: list[Found]
    gaps: list[Gap]
    checked: list[str]
    """The properties that some path could have violated."""
    taken: dict[str, int]
    """For each step of the controller, the number of different situations in which it was taken."""
    refused: dict[str, tuple[str, str]]
    """The intents of users that the API server has never accepted, each with the advice and the server's message."""
    remarks: list[str]


def summarize(search: WholeExploration, refuted: Collection[str] = (), limits: Limits | None = None) -> Outcome:
    """Return the outcome of a search that has ended. Z3 has `refuted` some properties, so the bounds should reach these."""
    system = _get_system(search)
    coverage = system.histories.coverage
    found = [*_list_found(system, search, limits or Limits())]
    gaps = [
        Gap(GapKind.UNSETTLED, f"{write.text}, which could not be checked, since {cause}", (FOLLOWS,))
        for cause, write in coverage.undecided.items()
    ]
    gaps += _list_unevaluated(system)
    if search.is_complete:
        gaps += [*list_unreached(search, refuted), *list_empty_parts(search)]
    checked = [*([FOLLOWS] if coverage.taken else []), QUIESCENT, *sorted(coverage.applied)]
    taken = {matcher.label: coverage.taken[matcher.label] for matcher in system.checker.own_steps}
    refused = {intent: refusal for intent, refusal in system.refused.items() if intent not in system.accepted}
    return Outcome(found, gaps, checked, taken, refused, [*_list_remarks(system)])


def _get_system(search: WholeExploration) -> DesignedSystem:
    assert isinstance(search.model.system, DesignedSystem)
    return search.model.system


# ---- violations


def _list_found(system: DesignedSystem, search: WholeExploration, limits: Limits) -> Iterator[Found]:
    calm = search
    if not search.is_complete and not search.stopped_by and search.broken:
        # The search has ended at a violation, so a longer path without a fault may be left.
        calm = WholeExploration(make_model(system.with_bounds(system.bounds._replace(faults=0))), limits, skips_covered=True)
        with suppress(Broken, LimitReached):
            calm.run()
    for name in dict.fromkeys((*search.broken, *search.witnessed, *calm.broken)):
        # A limit may have ended the search without faults before it has got as far as the other one.
        states = (
            _find_path(system, search, name, has_fault=False)
            or _find_path(system, calm, name, has_fault=False)
            or _find_path(system, search, name, has_fault=True)
            or _find_path(system, search, name, has_fault=True, is_excused=True)
        )
        start = make_initial_state(search.model)
        way = replay_states(search.model, (start._replace(locals=(state,)) for state in states))
        last = states[-1]
        yield Found(name, last.used.faults > 0, name in last.excused, way, _explain(system, name, last))


def _find_path(
    system: DesignedSystem, search: WholeExploration, name: str, *, has_fault: bool, is_excused: bool = False
) -> list[State]:
    """Return the states of a shortest path that violates a property, or none."""
    states: Any = search.found.states
    numbers = (
        number
        for number, state in enumerate(states)
        if (bool(state.used.faults), name in state.excused) == (has_fault, is_excused)
    )
    chain = [*islice((number for number in numbers if not holds(system, name, states[number])), 1)]
    while chain and chain[-1]:
        chain.append(search.found.parents[chain[-1]])
    return [states[number] for number in reversed(chain)]


def _explain(system: DesignedSystem, name: str, state: State) -> Violation:
    """Check the whole history of a state again, without anything memoized, and return how it violates a property."""
    checker = system.checker
    if name == QUIESCENT:
        sentence = f"{system.actor} never stops writing, although nothing else changes"
        advice = "see which of its writes undo each other"
        return Violation(name, "", 0, "", "", sentence, state.unrest, advice, checker.file.cite(checker.design.origin))
    is_goal = name in checker.design.goals
    tally = system.histories.check(state.history.list_entries(), has_fault=state.used.faults > 0, rests=is_goal)
    violation = next(each for each in tally.violations if each.property == name)
    if is_goal:
        return violation._replace(advice="the controller has omitted a decision, or the goal demands more than it does")
    return violation


# ---- gaps


def _list_unevaluated(system: DesignedSystem) -> Iterator[Gap]:
    """Yield what keeps the checker from finding a violation, whatever the bounds are."""
    design = system.checker.design
    coverage = system.histories.coverage
    for cause in sorted(coverage.unknown):
        yield Gap(GapKind.UNCHECKED, f"the design could not be evaluated in full, since {cause}")
    for name, claim in (design.properties | design.goals).items():
        monitor = PropertyMonitor(claim)
        for kind, namespaces in coverage.namespaces.items():
            if monitor.is_ambiguous({kind: namespaces}):
                cause = f"{kind.label} has objects in the namespaces {join_with_and(sorted(namespaces))}"
                reason = f"{name} could not be evaluated, since {cause}: declare it with `namespaced=True`"
                yield Gap(GapKind.UNCHECKED, reason, (name,), _locate(system, kind.origin))


def list_unreached(search: WholeExploration, refuted: Collection[str]) -> Iterator[Gap]:
    """Yield the hazards and the `refuted` properties that no path violates."""
    system = _get_system(search)
    steps, waits, faults = system.bounds
    bounds = f"steps={steps} waits={waits} faults={faults}"
    for name in dict.fromkeys((*refuted, *system.checker.design.hazards)):
        if name in search.broken or name in search.witnessed:
            continue
        is_hazard = name in system.checker.design.hazards
        if is_hazard and not faults:
            continue  # A hazard needs a fault, so its absence is what such a search checks.
        claim = f"{name} is declared as a hazard" if is_hazard else f"Z3 refutes {name}"
        reason = (
            f"{claim}, but no path within {bounds} violates it on the reference: raise these bounds, add the samples that its"
            " counterexample needs, or give the design the guard with which the controller avoids it"
        )
        yield Gap(GapKind.LIMIT, reason, (name,), limit=Limit.SIZE)


def list_empty_parts(search: WholeExploration) -> Iterator[Gap]:
    """Yield what no path has put to the test."""
    system = _get_system(search)
    checker = system.checker
    design = checker.design
    coverage = system.histories.coverage
    watched = [each.resource.plural for controller in find_controllers(checker.file) for each in controller.watches]
    more = system.users.advise_on_samples(watched)
    refusal = f"; the API server has refused one of its requests: {coverage.refusal}" if coverage.refusal else ""
    for matcher in checker.own_steps:
        if not coverage.taken[matcher.label]:
            reason = f"{system.actor} never took the decision {matcher.label}: {more}{refusal}"
            yield Gap(GapKind.UNCHECKED, reason, (FOLLOWS,), _locate(system, matcher.step.decision.origin))
    for name in system.users.decisions:
        if name not in system.accepted:
            advice = "{}; the API server says: {}".format(*system.refused[name]) if name in system.refused else more
            reason = f"no user could take the decision {name}: {advice}"
            yield Gap(GapKind.UNCHECKED, reason, None, _locate(system, design.decisions[name].origin))
    for name, claim in (design.properties | design.goals).items():
        if name not in coverage.applied and name not in search.broken:
            reason = f"{name} never applied, since no path has a write or an object that it is about: {more}"
            yield Gap(GapKind.UNCHECKED, reason, (name,), _locate(system, claim.origin))
    for kind in design.kinds.values():
        for field in kind.fields.values():
            if _is_constant(kind, field, coverage.values[kind.label, field.name]):
                reason = f"{kind.label}.{field.name} never varied: {system.users.advise(kind, field)}"
                yield Gap(GapKind.UNCHECKED, reason, None, _locate(system, kind.origin))


def _is_constant(kind: Kind, field: Field, values: Collection[str]) -> bool:
    """A field with arbitrary values, such as the name of a node, only needs to have one, unless users update it."""
    if field.name in _GIVEN or field is kind.grace or field in kind.identity:
        return False
    if field.type is FLAG or field.type.choices or field.key_type or "update" in field.users:
        return len(values) < 2
    return all(value == repr(None) for value in values)


def _locate(system: DesignedSystem, origin: Origin) -> tuple[str, int | None]:
    place = system.checker.file.cite(origin)
    return place.file, place.line


def _list_remarks(system: DesignedSystem) -> Iterator[str]:
    coverage = system.histories.coverage
    if coverage.undeclared:
        resources = join_with_and(sorted(coverage.undeclared))
        yield f"not checked: the writes of {system.actor} to {resources}, which belong to no kind of the design"
    if coverage.uncovered:
        yield f"a proof of the design does not cover all paths: on one, {coverage.uncovered.text}"
