"""Formats the result of `kubeproof explore` for the terminal.

A search is exhaustive only within its bounds, so `holds` alone would say too much. Besides the verdict and a counterexample,
the text names the bounds that pruned transitions, the properties that were not checked, and the hazards: harmful situations
that the system allows, each with the steps that reach it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from msgspec import UNSET

from kubeproof.conformance.report.hazards import explain_hazard, summarize_hazards
from kubeproof.conformance.report.results import INDENT, format_result, make_printable
from kubeproof.conformance.run.details.exploration import ExplorationDetails, RefinementCounts, SearchBound
from kubeproof.conformance.run.properties import list_outside
from kubeproof.conformance.run.verdict import Result, Verdict, format_step_count


def format_exploration(result: Result, *, verbose: bool = False) -> list[str]:
    """Return the lines of a result. With `verbose`, they include the statistics of the search."""
    details = ExplorationDetails() | result.details  # An input that cannot be read has only the common fields.
    if not verbose:
        _remove_statistics(details)
    lines = format_result(replace(result, details=details))
    if summary := summarize_hazards(result):
        lines[0] += f"  {make_printable(summary)}"
    if details.prevention:
        lines.append(f"{INDENT}prevented by: {make_printable(details.prevention)}")
    for spec, counts in (details.refines or {}).items():
        lines.append(INDENT + _format_refinement(spec, counts))
    for id_, why in list_outside(result).items():
        lines.append(f"{INDENT}not checked: {make_printable(id_)}: {make_printable(why)}")
    is_scenario = ".py" not in result.subject  # A custom model expects no verdict.
    if result.verdict is Verdict.VIOLATED and details.as_expected is False and is_scenario:
        which = f" ({details.expected_property})" if details.expected_property else ""
        lines.append(f"{INDENT}expected: {details.expected}{which}")
    if not details.counterexample:
        lines += [*_format_hazards(details), *_format_bounds(details.bounds or {}), *_format_statistics(details)]
    elif details.needs_all_steps:
        lines += _format_bounds(details.bounds or {})
    return lines


def _remove_statistics(details: ExplorationDetails) -> None:
    """Unset the fields that describe the search, and not the system."""
    details.generated = details.depth = details.outside = details.ends = details.local_steps = UNSET
    details.events = details.never = details.collision_probability = UNSET


def _format_statistics(details: ExplorationDetails) -> Iterator[str]:
    if details.events:
        yield INDENT + "events: " + ", ".join(f"{name} {count:,}" for name, count in details.events.items())
    if details.never:
        yield f"{INDENT}never under these bounds: {', '.join(details.never)}"
    if details.collision_probability:
        yield f"{INDENT}probability that a state was missed: at most {details.collision_probability:.1e}"


def _format_hazards(details: ExplorationDetails) -> Iterator[str]:
    """Yield the steps to each reachable hazard, and for each other one how much its absence means."""
    if not details.complete:
        absence = "not reached so far"
    elif details.bounds:
        within = ", ".join(f"{make_printable(name)}={bound.value}" for name, bound in details.bounds.items())
        absence = f"not reachable within {within}"
    else:
        absence = "cannot happen"
    for hazard in details.observable or ():
        if hazard.steps is None:
            yield f"{INDENT}{absence}: {make_printable(hazard.id)}"
        else:
            yield f"{INDENT}can happen after {format_step_count(len(hazard.steps))}: {hazard.sentence}"
            yield from (f"{INDENT}  {make_printable(line)}" for line in explain_hazard(hazard))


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
    return [INDENT + make_printable(f"transitions pruned by bounds: {counts}; to explore more, {', or '.join(ways)}")]


def _format_refinement(spec: str, counts: RefinementCounts) -> str:
    line = f"{spec}: {counts.local_steps:,} local steps checked, {counts.refused:,} rejected"
    if counts.refused_by:
        return f"{line}: {', '.join(f'{reason} {count:,}' for reason, count in counts.refused_by.items())}"
    unused = [name for name, count in counts.actions.items() if not count]
    return f"{line}; actions never taken: {', '.join(unused) or 'none'}"
