"""Formats the result of `kubeproof explore` for the terminal.

A search is exhaustive only within its bounds, so `holds` alone would say too much. Besides the verdict and a counterexample,
the text names the bounds that pruned transitions, the properties that were not checked, and the hazards: harmful situations
that the system allows, each with the steps that reach it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.commands.explore.searches import format_searches
from kubeproof.conformance.report.hazards import explain_hazard, list_reachable_hazards, summarize_hazards, tabulate_hazards
from kubeproof.conformance.report.lines import abridge, detail, indent, keep_whole
from kubeproof.conformance.report.results import (
    format_findings,
    format_heading,
    format_result,
    format_unchecked,
    format_verdict,
    make_printable,
)
from kubeproof.conformance.run.details.exploration import (
    BugDetails,
    ExplorationDetails,
    ExploredHazard,
    RefinementCounts,
    SearchBound,
)
from kubeproof.conformance.run.verdict import Result, Verdict, format_step_count


def format_exploration(result: Result) -> list[str]:
    """Return the lines of a result."""
    details = ExplorationDetails() | result.details  # An input that cannot be read has only the common fields.
    lines = [*format_findings(result), *format_searches(details)]
    for spec, counts in (details.refines or {}).items():
        refinement = [_format_refinement(spec, counts)]
        lines += refinement if counts.refused else detail(refinement, "refinement check")
    lines += format_unchecked(result)
    is_scenario = ".py" not in result.subject  # A custom model expects no verdict.
    if result.verdict is Verdict.VIOLATED and details.as_expected is False and is_scenario:
        which = f" ({details.expected_property})" if details.expected_property else ""
        lines.append(f"expected: {details.expected}{which}")
    bounds = _format_bounds(details.bounds or {})
    if not details.counterexample:
        lines += _format_reachable(list_reachable_hazards(result))
        lines += detail(_format_unreached(details), "unreached hazard")
        lines += detail([f"assumed: {text}" for text in details.assumed or ()], "assumption")
        lines += detail([*bounds, *_format_statistics(details)])
    elif details.needs_all_steps:
        lines += bounds
    return [*format_heading(result, summarize_hazards(result)), *indent(lines)]


def format_bug(result: Result, *, is_named: bool = True) -> list[str]:
    """Return whether a documented bug was found, and how. With `is_named`, its effect is printed by default, too."""
    details = result.details
    if not isinstance(details, BugDetails):
        return format_result(result)
    outcome = result.message
    if result.verdict is Verdict.HOLDS:
        outcome = f"found when injected ({result.property}), and nothing without it"
    figures = f"{details.reference}, {details.states:,} states, {result.seconds:.1f} s"
    row = make_printable(f"{result.subject}  ({figures})  {outcome}")
    steps = []
    if details.replay:
        steps = [f"with the bug: {details.violation}", *detail(details.story, "step"), keep_whole(f"replay: {details.replay}")]
    return [f"{format_verdict(result.verdict)}  {row}", *indent(steps if is_named else detail(steps, "counterexample", 1))]


def _format_statistics(details: ExplorationDetails) -> Iterator[str]:
    if details.events:
        yield "events: " + ", ".join(f"{name} {count:,}" for name, count in details.events.items())
    if details.never:
        yield f"never under these bounds: {', '.join(details.never)}"
    if details.collision_probability:
        yield f"probability that a state was missed: at most {details.collision_probability:.1e}"


def _format_reachable(hazards: Sequence[ExploredHazard]) -> list[str]:
    """Return the steps to each hazard. By default, a table says only what can happen and what prevents it."""
    lines = []
    rows = []
    for hazard in hazards:
        lines.append(f"can happen after {format_step_count(len(hazard.steps or ()))}: {hazard.sentence}")
        lines += indent(explain_hazard(hazard), "  ")
        prevention = f" Prevented by: {hazard.prevention}" if hazard.prevention else ""
        rows.append((hazard.id, hazard.sentence + prevention))
    return abridge(lines, tabulate_hazards(rows), "step-by-step example", len(hazards))


def _format_unreached(details: ExplorationDetails) -> Iterator[str]:
    """Yield for each hazard that was not reached how much its absence means."""
    if not details.complete:
        absence = "not reached so far"
    elif details.bounds:
        within = ", ".join(f"{make_printable(name)}={bound.value}" for name, bound in details.bounds.items())
        absence = f"not reachable within {within}"
    else:
        absence = "cannot happen"
    for hazard in details.observable or ():
        if hazard.steps is None:
            yield f"{absence}: {make_printable(hazard.id)}"


def _format_bounds(bounds: Mapping[str, SearchBound]) -> list[str]:
    """Say how many transitions each bound has pruned, and how to explore them."""
    if not bounds:
        return []
    counts = ", ".join(f"{bound.dropped:,} by {name}={bound.value}" for name, bound in bounds.items())
    ways = []
    if sizes := [f"{name}={bound.value + 1}" for name, bound in bounds.items() if bound.is_size]:
        ways.append(f"use --set {' '.join(sizes)}")
    if others := [name for name, bound in bounds.items() if not bound.is_size]:
        ways.append(f"raise {', '.join(others)} in the model")
    return [make_printable(f"transitions pruned by bounds: {counts}; to explore more, {', or '.join(ways)}")]


def _format_refinement(spec: str, counts: RefinementCounts) -> str:
    line = f"{spec}: {counts.local_steps:,} local steps checked, {counts.refused:,} rejected"
    if counts.refused_by:
        return f"{line}: {', '.join(f'{reason} {count:,}' for reason, count in counts.refused_by.items())}"
    unused = [name for name, count in counts.actions.items() if not count]
    return f"{line}; actions never taken: {', '.join(unused) or 'none'}"
