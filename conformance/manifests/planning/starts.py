"""Derives the starting points from which `kubeproof manifests` explores each event.

One input can need several. With `--from`, a rollout starts from the deployed version, while a drain starts from the new one.
And a workload with an autoscaler may survive a drain with the five replicas in its manifest, but not with its `minReplicas` of
one, so events also start with all autoscaled workloads at their minimum. `autoscaled` adds the larger sizes.

Each `Start` is a modified `Problem`. `exploration` searches them separately and merges the verdicts.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.inventory import STAYING, find_autoscaler_limits, find_workload
from kubeproof.conformance.manifests.model.events import applies_change, parse_event
from kubeproof.conformance.manifests.problem import Change, Problem
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

AFTER_CHANGE = "Events without a rollout start after the change, with the pods of changed templates placed anew."
AT_MINIMUM = "Events also start with all autoscaled workloads at their minReplicas, or at 1 if that is 0."


class Start(NamedTuple):
    """A problem, and the events that start from it."""

    problem: Problem
    events: tuple[str, ...]
    only: Collection[Ref]
    """The workloads whose groups are explored. An empty collection stands for all."""
    assumptions: tuple[str, ...] = ()
    is_at_minimum: bool = False
    sizes: tuple[tuple[Ref, int], ...] = ()


def find_starts(problem: Problem, events: Sequence[str], only: Collection[Ref] = ()) -> Iterator[Start]:
    """Yield the starts of some events. The first one of each event has the replicas that are written."""
    by_start: dict[tuple[bool, Change], list[str]] = {}
    for event in events:
        by_start.setdefault((_starts_after_change(problem, event), _select_change(problem, event)), []).append(event)
    for (is_after, _), same_start in by_start.items():
        assumptions = (AFTER_CHANGE,) if is_after else ()
        start = Start(derive_problem(problem, same_start[0], is_at_minimum=False), tuple(same_start), only, assumptions)
        yield start
        lowered = [ref for ref in _find_minimums(start.problem) if not only or ref in only]
        concerned = tuple(filter(has_fixed_size, start.events))
        if lowered and concerned:
            yield Start(_scale_to_minimum(start.problem), concerned, lowered, (AT_MINIMUM,), is_at_minimum=True)


def derive_problem(problem: Problem, event: str, *, is_at_minimum: bool) -> Problem:
    """Return the problem in which the steps of a counterexample can be taken again."""
    problem = replace(problem, change=_select_change(problem, event))
    if _starts_after_change(problem, event):
        problem = _apply_change(problem)
    return _scale_to_minimum(problem) if is_at_minimum else problem


def find_installed_at_minimum(problem: Problem, event: str) -> set[Ref]:
    """Return the workloads that start an event at their autoscaler's minimum, without having been scaled down."""
    objects = problem.objects if _starts_after_change(problem, event) else _get_installed(problem)
    limits = find_autoscaler_limits(objects)
    specs = {make_ref(value): value.get("spec", {}) for value in objects}
    return {ref for ref, (least, _) in limits.items() if specs.get(ref, {}).get("replicas") == least}


def _apply_change(problem: Problem) -> Problem:
    """Return the problem in which the new version has replaced the deployed one.

    The pods of a dump stay unless a rollout replaces them. Accounts, classes and claims that the change prunes stay for the
    installation, since the pods that run were created with them.
    """
    old = {make_ref(manifest): manifest for manifest in problem.old or ()}
    new = {make_ref(manifest): manifest for manifest in problem.objects}
    staying = []
    for ref, value in old.items():
        if ref in new:
            continue
        if not find_controller_ref(value):
            is_staying = ref.kind in STAYING
        else:
            owner = find_workload(value, old)
            is_staying = owner not in old or (owner in new and _keeps_pods(old[owner], new[owner]))
        if is_staying:
            staying.append(value)
    return replace(problem, objects=(*problem.objects, *staying), old=None)


def _select_change(problem: Problem, event: str) -> Change:
    """Return the part of the change that an event meets. Only an installation lacks what a cluster would keep."""
    change = problem.change
    if len(parse_event(event)) > 1:
        change = replace(change, missing=tuple([missing for missing in change.missing if not missing.is_left_behind]))
    else:
        change = replace(change, missing=tuple([missing for missing in change.missing if missing.is_needed_at_first]))
    if applies_change(event):
        return change
    later = change.repeat() if any(stage.versions for stage in parse_event(event)) else Change()
    return replace(later, missing=tuple([missing for missing in change.missing if not missing.is_late]))


def _keeps_pods(old: Json, new: Json) -> bool:
    """Whether applying a new version of a workload leaves its existing pods in place."""
    spec = new.get("spec") or {}
    if spec.get("paused") or (spec.get("updateStrategy") or {}).get("type") == "OnDelete":
        return True
    return bool(spec.get("template") == (old.get("spec") or {}).get("template"))


def _starts_after_change(problem: Problem, event: str) -> bool:
    return problem.old is not None and not applies_change(event)


def has_fixed_size(event: str) -> bool:
    """Whether an event also starts from other sizes. An installation does not, and `scale` tries all numbers by itself."""
    names = [name for stage in parse_event(event) for name in stage.events]
    return bool(names) and "scale" not in names


def _get_installed(problem: Problem) -> Iterable[Json]:
    return problem.objects if problem.old is None else problem.old


def _find_minimums(problem: Problem) -> dict[Ref, int]:
    """Return the fewest replicas of each workload that is installed with more. Without a pod, nothing could be violated."""
    limits = find_autoscaler_limits(_get_installed(problem))
    minimums = {}
    for value in _get_installed(problem):
        if (ref := make_ref(value)) in limits:
            minimum = max(1, limits[ref][0])
            if value["spec"].get("replicas", 0) > minimum:
                minimums[ref] = minimum
    return minimums


def _scale_to_minimum(problem: Problem) -> Problem:
    return resize(problem, _find_minimums(problem))


def find_ranges(problem: Problem) -> dict[Ref, range]:
    """Return the sizes that each autoscaled workload may have when an event starts, and that a change still allows."""
    before = find_autoscaler_limits(_get_installed(problem))
    after = find_autoscaler_limits(problem.objects)
    ranges = {}
    for value in _get_installed(problem):
        ref = make_ref(value)
        # An autoscaler leaves a workload with no replicas alone.
        if ref in before and ref in after and value.get("spec", {}).get("replicas"):
            ranges[ref] = range(max(1, before[ref][0], after[ref][0]), min(before[ref][1], after[ref][1]) + 1)
    return {ref: sizes for ref, sizes in ranges.items() if len(sizes) > 1}


def resize(problem: Problem, sizes: Mapping[Ref, int]) -> Problem:
    """Return the problem in which some workloads are installed with other replicas. A rollout still writes the same."""
    objects = tuple(
        value | {"spec": value["spec"] | {"replicas": sizes[make_ref(value)]}} if make_ref(value) in sizes else value
        for value in _get_installed(problem)
    )
    overridden = sizes.keys() & problem.change.written
    written = {ref: value["spec"]["replicas"] for value in problem.objects if (ref := make_ref(value)) in overridden}
    resets = {ref: replicas for ref, replicas in written.items() if replicas != sizes[ref]} | dict(problem.change.resets)
    problem = replace(problem, change=replace(problem.change, resets=tuple(resets.items())))
    return replace(problem, objects=objects) if problem.old is None else replace(problem, old=objects)
