"""The result of an exploration as lines of text."""

from __future__ import annotations

from collections.abc import Mapping
from typing import cast

from kubeproof.conformance.report.results import lines_for_people, printable
from kubeproof.conformance.run.verdict import Result, Verdict

INDENT = " " * 10


def exploration_lines(result: Result) -> list[str]:
    """The lines of a result. After a violation, statistics are omitted."""
    lines = lines_for_people(result)
    details = result.details
    for spec, found in cast(Mapping[str, Mapping[str, object]], details.get("refines", {})).items():
        lines.append(INDENT + _refinement(spec, found))
    for spec, why in cast(Mapping[str, str], details.get("not_judged", {})).items():
        lines.append(f"{INDENT}not judged by {spec}: {printable(why)}")
    if result.verdict is Verdict.VIOLATED and details.get("as_expected") is False:
        broken = details["expected_property"]
        lines.append(f"{INDENT}expected: {details['expected']}{f' ({broken})' if broken else ''}")
    if details.get("counterexample"):
        return lines
    for seen in cast(list[Mapping[str, object]], details.get("observable", ())):
        steps = cast(list[str] | None, seen["steps"])
        unseen = "not seen so far" if result.verdict is Verdict.UNKNOWN else "cannot happen"
        lines.append(f"{INDENT}{unseen if steps is None else f'can happen after {len(steps)} steps'}: {seen['sentence']}")
        lines += [f"{INDENT}  {printable(each)}" for each in steps or ()]
    if "events" in details:
        counts = cast(Mapping[str, int], details["events"])
        lines.append(INDENT + "events: " + ", ".join(f"{name} {count:,}" for name, count in counts.items()))
    if never := cast(list[str], details.get("never")):
        lines.append(f"{INDENT}never under these bounds: {', '.join(never)}")
    if probability := details.get("collision_probability"):
        lines.append(f"{INDENT}probability that a state was missed: at most {probability:.1e}")
    return lines


def _refinement(spec: str, found: Mapping[str, object]) -> str:
    actions, refused = cast(Mapping[str, int], found["actions"]), cast(Mapping[str, int], found["refused_by"])
    line = f"{spec}: {found['local_steps']:,} local steps checked, {found['refused']:,} rejected"
    if refused:
        return f"{line}: {', '.join(f'{reason} {count:,}' for reason, count in refused.items())}"
    unused = [name for name, count in actions.items() if not count]
    return f"{line}; actions never taken: {', '.join(unused) or 'none'}"
