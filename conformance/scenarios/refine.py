"""Runs the refinement check of `kubeproof explore`: each explored step of the code must be allowed by a specification.

It finds the refinement mapping for the model in catalogue.py, translates every distinct step of a component once, and has
refinement/judge.py check it. The result has the rejected steps, and counts how often each action of the specification was
taken.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Set
from dataclasses import dataclass, field

from msgspec import UNSET

from kubeproof.conformance.catalogue import MAPS, load_mappings
from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.guards import find_reached_guards
from kubeproof.conformance.refinement.judge import Abstract, NotAllowed, StepChecker, Undetermined
from kubeproof.conformance.refinement.maps import OtherSystems, Reading, RefinementMap
from kubeproof.conformance.refinement.once import IdentityCache
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.results.details.exploration import RefinementCounts
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models.logic.formulas import Symbol
from kubeproof.models.logic.specification import Specification

UNLIMITED = Limits()


@dataclass(frozen=True, slots=True)
class Refused:
    """A step that no action of the specification allows."""

    step: Transition
    why: NotAllowed


@dataclass(frozen=True, slots=True)
class Rejection:
    """The steps that a specification does not allow, of those that a search has `taken` down to its `depth`."""

    specification: Specification
    refused: list[Refused]
    taken: list[Transition]
    depth: int


@dataclass(slots=True)
class Refinement:
    """The result of a refinement check. `actions` counts the steps that took each action, including actions never taken."""

    judged: int = 0
    actions: Counter[str] = field(default_factory=Counter)
    refused: list[Refused] = field(default_factory=list)
    without: list[str] = field(default_factory=list)
    reached_guards: list[str] = field(default_factory=list)
    worlds: int = 0

    def make_details(self) -> RefinementCounts:
        """Return the numbers of steps checked and rejected, of steps by action, and of rejections by reason."""
        refused_by = Counter(step.why.reason for step in self.refused)
        return RefinementCounts(
            self.judged,
            len(self.refused),
            dict(self.actions),
            dict(refused_by),
            self.without or UNSET,
            self.reached_guards or UNSET,
            self.worlds or UNSET,
        )

    def describe_rejection(self, model: Model) -> list[str]:
        """Describe the first rejected step, line by line."""
        (component, before, cause, step) = self.refused[0].step
        why = self.refused[0].why
        what = cause.name if isinstance(cause, Event) else f"receives {model.describe(cause.body)}"
        sends = [f"sends {model.describe(message.body)}" for message in step.sends]
        name = model.component_names[component]
        return [f"{name}: {model.describe(before)}", what, f"after the step: {model.describe(step.state)}", *sends, str(why)]


def explain_hypotheses(spec: Specification, refinement: Refinement) -> Iterator[str]:
    """Yield a sentence for each guard that has rejected a step and stands for a named hypothesis."""
    for reason in dict.fromkeys(step.why.reason for step in refinement.refused):
        if hypothesis := spec.find_hypothesis(reason):
            yield f"The guard {reason} is the hypothesis {hypothesis.name}: {hypothesis}."


def find_refinement_map(name: str, model: Model) -> RefinementMap:
    """Return the mapping from the model to the specification with this name. Raises InvalidInput if none applies."""
    if name not in MAPS:
        raise InvalidInput("--refines", None, f"expected {' or '.join(MAPS)} or FILE.py, got {name}")
    uncovered = []
    for mapping in load_mappings(name):
        if not (unsupported := mapping.leaves_out(model)):
            return mapping.adapt_to(model)
        uncovered.append(unsupported)
    # A mapping of the model's own system says best what is missing.
    nearest = min(uncovered, key=lambda features: isinstance(features[0], OtherSystems))
    reason = ", ".join(nearest)
    raise InvalidInput("--refines", None, f"the specification {name} does not cover {reason}")


def refine(
    mapping: RefinementMap,
    model: Model,
    taken: Iterable[Transition],
    limits: Limits = UNLIMITED,
    ignoring: Set[Symbol] = frozenset(),
    guards: Collection[str] = (),
) -> Refinement:
    """Check the initial states, the prepared steps to the first state of the search, and all steps of the search.

    If all are allowed, it also finds out which of the `guards` they reach. These are named "specification.action.guard".

    Raises LimitReached, and InvalidInput if an axiom of the specification does not hold or there are no steps to check.
    """
    with pause_collector():
        result = _check_steps(mapping.adapt_to(model), mapping.read(model, taken), limits, ignoring, guards)
    taken_actions = (action for name, action in mapping.specification.actions.items() if result.actions[name])
    broken = *mapping.breaks(model), *(hypothesis for action in taken_actions for hypothesis in action.violates)
    result.without = [*dict.fromkeys(hypothesis.name for hypothesis in broken)]
    return result


def _require_rigid_symbols(specification: str, refused: Iterable[Refused], steps: Iterable[Abstract]) -> None:
    """Raise an internal error if a step was refused for a rigid symbol that the mapping gives to no step.

    Another symbol may be unknown through the fault of the component, which has acted without the message that tells it.
    """
    undetermined = [each.why for each in refused if isinstance(each.why, Undetermined)]
    lacking = {symbol for why in undetermined for symbol in why.unmapped if symbol.rigid}
    for step in steps if lacking else ():
        lacking -= step.mapped
    for why in undetermined:
        if symbols := [symbol for symbol in why.unmapped if symbol in lacking]:
            raise why.blame_mapping(specification, symbols)


def _check_steps(
    mapping: RefinementMap, reading: Reading, limits: Limits, ignoring: Set[Symbol], guards: Collection[str]
) -> Refinement:
    name = mapping.specification.name
    checker = StepChecker(mapping.specification, reading.world, ignoring)
    if (unmet := checker.find_unmet_axiom()) is not None:
        raise InvalidInput("--refines", None, f"the axiom {unmet} of the specification {name} does not hold in this scenario")
    for known, claims in reading.first:
        wrong = checker.find_violated_initial_condition(known) or next(map(str, claims), None)
        assert wrong is None, f"this is no initial state of {name}: {wrong}"
    steps = [*reading.prepared, *reading.steps]
    if not steps:
        raise InvalidInput("--refines", None, f"expected steps that the specification {name} covers, found none")
    result = Refinement(len(steps), Counter(dict.fromkeys(mapping.specification.actions, 0)), worlds=reading.worlds)
    sequences: Counter[tuple[str, ...]] = Counter()
    check = IdentityCache(checker.check)  # A mapping may return one object for many steps.
    for step in steps:
        limits.check()
        try:
            sequences[check(reading.abstract(step))] += 1
        except NotAllowed as why:
            result.refused.append(Refused(step, why.with_traceback(None)))
    _require_rigid_symbols(name, result.refused, map(reading.abstract, steps))
    for actions, times in sequences.items():
        result.actions.update(dict.fromkeys(actions, times))
    if guards and not result.refused:
        sought = {guard.removeprefix(f"{name}.") for guard in guards}
        result.reached_guards = find_reached_guards(mapping.specification, checker, map(reading.abstract, steps), sought, limits)
    return result
