"""Merges the results of the tasks of a `Plan` into one `Outcome` per event, and says why a search did not finish."""

from collections.abc import Iterable, Mapping, Sequence
from functools import reduce
from typing import NamedTuple

from kubeproof.conformance.manifests.model.losses import find_loss
from kubeproof.conformance.manifests.model.properties import PROPERTIES
from kubeproof.conformance.manifests.outcomes import Counterexample, Exploration, Identity, Outcome
from kubeproof.conformance.manifests.planning.plan import Plan
from kubeproof.conformance.manifests.planning.tasks import Task
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.results.caveats import explain_detail, list_met_limits
from kubeproof.conformance.manifests.search.examination import Examination
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind, Limit
from kubeproof.conformance.run.results.machine import MORE_MEMORY
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

NAMES_MAX = 3
CROWDED = "other workloads may leave too little capacity for {}, and the joint search of all workloads did not finish"
EXHAUSTED = "it has used up its budget, which --time-limit extends for an unknown result"
CHECK_LESS = "check fewer workloads, replicas or nodes at once"


class _Cause(NamedTuple):
    """Why a task has left properties undecided."""

    kind: GapKind
    limit: Limit | None
    sentence: str
    """It has `{}` in place of the workloads."""
    why: str


def build_outcome(plan: Plan, event: str) -> Outcome:
    """Merge the results of an event's tasks."""
    parts, joint = plan.get_results(event)
    everything = [*parts.values(), *joint.values()]
    together = next(iter(joint.values()), None)
    if together and not together.unfinished:  # A complete joint search supersedes those of the groups.
        parts = joint
        together = None
    counterexamples = []
    losses = [loss for result in parts.values() for loss in result.losses]
    for example in _collect_counterexamples(parts.values(), together, plan.inventory.problem):
        if loss := find_loss(plan.inventory, example):
            losses.append(loss)
        else:
            counterexamples.append(example)
    violated = {found.violation.property for found in counterexamples}
    names = violated.union(*[result.checked for result in parts.values()])
    checked = tuple([name for name in dict.fromkeys([*PROPERTIES, *sorted(names)]) if name in names])
    by_cause: dict[_Cause, dict[Task, Examination]] = {}
    for task, result in parts.items():
        if cause := _find_cause(result, together):
            by_cause.setdefault(cause, {})[task] = result
    gaps = {_make_gap(plan, cause, results, checked): results for cause, results in by_cause.items()}
    return Outcome(
        event,
        checked=checked,
        counterexamples=tuple(sorted(counterexamples, key=lambda found: checked.index(found.violation.property))),
        gaps=_unite([gaps, *[result.gaps for result in parts.values()]]),
        outages=_unite(result.outages for result in parts.values()),
        states=sum(result.states for result in everything),
        seconds=sum(result.seconds for result in everything),
        losses=_unite([losses]),
        is_blocked="upgrade" in event and "drain_ends" in violated and sum(task.has_built_ins for task in parts) > 1,
        undecided=tuple([(gap, plan.list_refs(task)) for gap, tasks in gaps.items() for task in tasks]),
        exhausted=tuple([plan.list_refs(task) for task in plan.list_open_tasks() if task.event == event]),
        caveats=list_met_limits({each for result in parts.values() for each in result.met}),
    )


def _collect_counterexamples(
    apart: Iterable[Examination], together: Examination | None, problem: Problem
) -> list[Counterexample]:
    """Return a counterexample for each property and object. That of an entangled group may be impossible with the others."""
    results = [result for result in apart if not result.is_entangled]
    if together:
        results.insert(0, together)
    examples = []
    for result in results:
        for example in result.counterexamples:
            may_need_delay = example.overtakings and not example.needs_delay
            # A faster machine might have shown that the user accepts it.
            if not (result.interruption and may_need_delay and example.violation.property in problem.accepted_if_slow):
                examples.append(example)
    return _drop_repeated(examples)


def _find_cause(result: Examination, together: Examination | None) -> _Cause | None:
    """Return why a task has a gap, if it has one. `together` is the joint search that might have closed it."""
    if not (result.unfinished or result.crowded or result.is_entangled):
        return None
    if stop := result.interruption or (together and together.interruption):
        return _Cause(stop.kind, stop.limit, f"the search of {{}} did not finish ({stop.reason})", stop.reason)
    if not result.unfinished:
        return _Cause(GapKind.UNSETTLED, None, CROWDED, CROWDED.format("these pods"))
    why = result.limit or EXHAUSTED
    walks = ", and random walks found nothing more" if result.states else ""
    return _Cause(GapKind.LIMIT, Limit.SIZE, f"the search of {{}} did not finish{walks} ({why})", why + walks)


def _make_gap(plan: Plan, cause: _Cause, results: Mapping[Task, Examination], checked: Sequence[str]) -> Gap:
    """Return the gap that the tasks with one cause share."""
    undecided = {name for result in results.values() for name in result.unfinished | result.crowded}
    is_entangled = any(result.is_entangled for result in results.values())
    names = tuple([name for name in checked if is_entangled or name in undecided])
    workloads = _name_workloads([ref for task in results for ref in plan.list_refs(task)])
    invariants = [invariant for invariant in plan.inventory.problem.invariants if invariant.name in names]
    remarks = explain_detail(invariants) if cause.kind is GapKind.LIMIT else ()
    doubt = Doubt(f"the search of {workloads} did not finish", why=(cause.why, *remarks), fixes=(_choose_fix(cause),))
    reason = "; ".join([cause.sentence.replace("{}", workloads), *remarks])
    return Gap(cause.kind, reason, names, limit=cause.limit, doubts=(doubt,))


def _choose_fix(cause: _Cause) -> str:
    if cause.kind is GapKind.FAILED_WORK or cause.limit is Limit.MACHINE:
        return MORE_MEMORY
    return CHECK_LESS


def _name_workloads(refs: Sequence[Ref]) -> str:
    names = [*map(str, refs)]
    if len(names) > NAMES_MAX + 1:
        names[NAMES_MAX:] = [f"{len(names) - NAMES_MAX} other workloads"]
    return join_with_and(names)


def merge_explorations(parts: Sequence[Exploration], events: Sequence[str]) -> Exploration:
    """Return what the explorations from several starts say together."""
    outcomes = [outcome for part in parts for outcome in part.outcomes]
    return Exploration(
        outcomes=tuple([reduce(_add_outcome, [each for each in outcomes if each.event == event]) for event in events]),
        assumptions=_unite(part.assumptions for part in parts),
        not_modelled=_unite(part.not_modelled for part in parts),
        groups=_unite(part.groups for part in parts),
        notes=_unite(part.notes for part in parts),
        guesses=_unite(part.guesses for part in parts),
    )


def _add_outcome(first: Outcome, other: Outcome) -> Outcome:
    """Merge the outcomes of two starts."""
    return Outcome(
        first.event,
        counterexamples=tuple(_drop_repeated([*first.counterexamples, *other.counterexamples])),
        checked=_unite([first.checked, other.checked]),
        gaps=_unite([first.gaps, other.gaps]),
        outages=_unite([first.outages, other.outages]),
        losses=_unite([first.losses, other.losses]),
        caveats=_unite([first.caveats, other.caveats]),
        undecided=_unite([first.undecided, other.undecided]),
        exhausted=_unite([first.exhausted, other.exhausted]),
        states=first.states + other.states,
        seconds=first.seconds + other.seconds,
        is_blocked=first.is_blocked or other.is_blocked,
    )


def _unite[T](parts: Iterable[Iterable[T]]) -> tuple[T, ...]:
    return tuple(dict.fromkeys([item for part in parts for item in part]))


def _drop_repeated(examples: Iterable[Counterexample]) -> list[Counterexample]:
    """Keep the first counterexample of each violation, or a later one that may need no delay: a user may accept delays."""
    kept: dict[Identity, Counterexample] = {}
    for example in examples:
        first = kept.setdefault(example.identity, example)
        if (first.overtakings and not example.overtakings) or (first.needs_delay and not example.needs_delay):
            kept[example.identity] = example
    return [*kept.values()]
