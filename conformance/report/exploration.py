"""The result of an exploration as lines of text."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, cast

from kubeproof.conformance.report.hazards import story_of_hazard, summary_of
from kubeproof.conformance.report.results import lines_for_people, printable
from kubeproof.conformance.run.properties import ENDED_EARLY
from kubeproof.conformance.run.verdict import Result, Verdict, steps_text

INDENT = " " * 10
STATISTICS = frozenset({"generated", "depth", "outside", "ends", "local_steps", "events", "never", "collision_probability"})
"""The details that describe the search, and not the system."""


def exploration_lines(result: Result, *, verbose: bool = False) -> list[str]:
    """Return the lines of a result. With `verbose`, they include the statistics of the search."""
    if not verbose:
        result = replace(result, details={name: value for name, value in result.details.items() if name not in STATISTICS})
    lines = lines_for_people(result)
    details = result.details
    lines[0] += f"  {printable(summary)}" if (summary := summary_of(result)) else ""
    if prevention := details.get("prevention"):
        lines.append(f"{INDENT}prevented by: {printable(str(prevention))}")
    for spec, found in cast(Mapping[str, Mapping[str, object]], details.get("refines", {})).items():
        lines.append(INDENT + _refinement(spec, found))
    for id_, why in cast(Mapping[str, str], details.get("not_judged", {})).items():
        if not why.startswith(ENDED_EARLY):
            lines.append(f"{INDENT}not checked: {printable(id_)}: {printable(why)}")
    if (
        result.verdict is Verdict.VIOLATED and details.get("as_expected") is False and ".py" not in result.subject
    ):  # a model expects nothing
        broken = details["expected_property"]
        lines.append(f"{INDENT}expected: {details['expected']}{f' ({broken})' if broken else ''}")
    bounds = cast(Mapping[str, Mapping[str, Any]], details.get("bounds", {}))
    if details.get("counterexample"):
        return lines + (_bounds(bounds) if details.get("needs_all_steps") else [])
    within = ", ".join(f"{printable(name)}={each['value']}" for name, each in bounds.items())
    unseen = (
        "not reached so far" if not details.get("complete") else f"not reachable within {within}" if bounds else "cannot happen"
    )
    for seen in cast(list[Mapping[str, object]], details.get("observable", ())):
        steps = cast(list[str] | None, seen["steps"])
        if steps is None:
            lines.append(f"{INDENT}{unseen}: {printable(str(seen['id']))}")
        else:
            lines.append(f"{INDENT}can happen after {steps_text(len(steps))}: {seen['sentence']}")
            lines += [f"{INDENT}  {printable(each)}" for each in story_of_hazard(seen)]
    lines += _bounds(bounds)
    if details.get("events"):
        counts = cast(Mapping[str, int], details["events"])
        lines.append(INDENT + "events: " + ", ".join(f"{name} {count:,}" for name, count in counts.items()))
    if never := cast(list[str], details.get("never")):
        lines.append(f"{INDENT}never under these bounds: {', '.join(never)}")
    if probability := details.get("collision_probability"):
        lines.append(f"{INDENT}probability that a state was missed: at most {probability:.1e}")
    return lines


def _bounds(bounds: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """The transitions that each bound has pruned, and how to explore them."""
    if not bounds:
        return []
    counts = ", ".join(f"{each['dropped']:,} by {name}={each['value']}" for name, each in bounds.items())
    sizes = [f"{name}={each['value'] + 1}" for name, each in bounds.items() if each["is_size"]]
    others = [name for name, each in bounds.items() if not each["is_size"]]
    ways = [f"use --set {' '.join(sizes)}"] if sizes else []
    ways += [f"raise {', '.join(others)} in the model"] if others else []
    return [INDENT + printable(f"transitions pruned by bounds: {counts}; to explore more, {', or '.join(ways)}")]


def _refinement(spec: str, found: Mapping[str, object]) -> str:
    actions = cast(Mapping[str, int], found["actions"])
    refused = cast(Mapping[str, int], found["refused_by"])
    line = f"{spec}: {found['local_steps']:,} local steps checked, {found['refused']:,} rejected"
    if refused:
        return f"{line}: {', '.join(f'{reason} {count:,}' for reason, count in refused.items())}"
    unused = [name for name, count in actions.items() if not count]
    return f"{line}; actions never taken: {', '.join(unused) or 'none'}"
