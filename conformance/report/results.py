"""Formats the parts of a result that all presenters print alike.

The first line has the verdict, the input and the counts among the details, such as `VIOLATED  raft.log  (10 events, ...)`.
Indented below are the violated property, its evidence, and the command that reproduces it. lines.py marks what only `-v`
prints. Text from the input is escaped with `make_printable`, since a log may contain terminal sequences.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import TYPE_CHECKING

from msgspec import UNSET

from kubeproof.conformance.report.fields import get_kept_time, get_line, get_rejection
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.headings import format_verdict as format_verdict
from kubeproof.conformance.report.lines import INDENT as INDENT
from kubeproof.conformance.report.lines import abridge, detail, keep_whole
from kubeproof.conformance.report.lines import make_printable as make_printable
from kubeproof.conformance.run.details.evidence import Evidence, FailedGuard
from kubeproof.conformance.run.properties import list_unchecked
from kubeproof.conformance.run.verdict import Result, Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.report.presenter import AnyPresenter

FEW_NAMES = 5
"""A line that starts with more ids than this hides what it says about them."""


def format_heading(presenter: AnyPresenter, remark: str = "") -> list[str]:
    """Return the line with the verdict, the input, and what was checked."""

    result = presenter.result

    def compose(work: str) -> str:
        figures = f"({work}, {format_time(result)})" if work else ""
        parts = presenter.label or result.subject, figures, remark
        return "  ".join([format_verdict(presenter.heading), *map(make_printable, filter(None, parts))])

    return abridge([compose(presenter.describe_work(has_statistics=True))], [compose(presenter.describe_work())])


def format_time(result: Result) -> str:
    """Return how long the work took, or when it was done if the cache has supplied its result."""
    if kept := get_kept_time(result):
        return f"cached result of {datetime.fromisoformat(kept):%Y-%m-%d %H:%M} UTC"
    return f"{result.seconds:.2f} s"


def format_findings(presenter: AnyPresenter, *, all_violations: bool = False) -> list[str]:
    """Return each finding with its cause and what to do. By default, only the first of each property is printed."""
    lines = []
    if outcome := presenter.state_outcome():
        lines.append(outcome)
    lines += presenter.format_evidence()
    if presenter.replay and presenter.result.verdict is Verdict.VIOLATED:
        lines.append(keep_whole(f"replay: {presenter.replay}"))
    if advice := presenter.advise():
        lines.append(advice)
    return [*lines, *_format_other_violations(presenter, all_violations=all_violations)]


def format_unchecked(result: Result) -> list[str]:
    """Return the properties that were not checked, with the reasons. That of an `unknown` is in its message."""
    reasons = [f"not checked: {_format_reason(reason, names)}" for reason, names in _group_unchecked(result).items()]
    # After bad input nothing is checked, which the default output need not count.
    return detail(reasons, "" if result.verdict is Verdict.INVALID else "unchecked property", len(list_unchecked(result)))


def summarize_unchecked(result: Result) -> list[str]:
    """Return the reasons for which many properties were not checked. Where many share one, only examples are named."""
    count = len(list_unchecked(result))
    lines = [f"these {count} properties were not checked, and why:"]
    for reason, names in _group_unchecked(result).items():
        if len(names) > FEW_NAMES:
            lines.append(f"  {len(names)} properties, such as {names[0]} and {names[1]} (--json names all): {reason}")
        else:
            lines.append(f"  {_format_reason(reason, names)}")
    return detail(lines, "unchecked property", count)


def _group_unchecked(result: Result) -> dict[str, list[str]]:
    by_reason: dict[str, list[str]] = {}
    for name, reason in list_unchecked(result).items():
        by_reason.setdefault(reason, []).append(name)
    return by_reason


def _format_reason(reason: str, names: Sequence[str]) -> str:
    if len(names) > FEW_NAMES:
        return f"{len(names)} properties: {reason} ({', '.join(names)})"
    return f"{', '.join(names)}: {reason}"


def format_rejection(presenter: AnyPresenter, evidence: Sequence[Evidence], *, has_guard: bool = True) -> Iterator[str]:
    """Yield the guard and the evidence of the main violation."""
    result = presenter.result
    rejection = get_rejection(result)
    if rejection.guard and has_guard:
        yield from presenter.format_guard(rejection.guard)
    line = get_line(result)
    for item in presenter.sort_evidence(evidence):
        # The message already describes the violating line, except by the paper's rules, where that has a sentence of its own.
        is_cause = rejection.rules == "etcd" and item is not evidence[-1]
        if line is None or item.line != line or rejection.rules == "raft" or is_cause:
            yield f"{_format_place(item, result)}{make_printable(item.what)}"
        elif rejection.event is not UNSET:  # The message describes this event, but lacks its line.
            yield f"{_format_place(item, result)}the violation happens here"


def _format_other_violations(presenter: AnyPresenter, *, all_violations: bool) -> Iterator[str]:
    """Yield the violations after the main one. Each advice is given only once."""
    result = presenter.result
    violations = presenter.violations
    if not violations:
        return
    main, *others = violations
    named = {main.property}
    advised = {main.advice}
    for other in others:
        is_set_apart = presenter.label_finding(other.property)[0] == Heading.HAZARD.word != presenter.heading.word
        lines = [f"{'hazard: ' if is_set_apart else ''}{other.property}: {other.message}"]
        if other.guard:
            lines += presenter.format_guard(other.guard)
        lines += [f"{_format_place(item, result)}{item.what}" for item in presenter.sort_evidence(other.evidence)]
        if other.advice and other.advice not in advised:
            lines.append(other.advice)
        if other.property in named and not all_violations:
            yield from detail(lines, "similar violation", 1)
        else:
            named.add(other.property)
            advised.add(other.advice)
            yield from lines


def format_guard(guard: FailedGuard) -> str:
    """Return which guard of a specification forbids something, and what it requires."""
    text = f"this breaks the rule {guard.spec}.{guard.action}.{guard.guard}"
    if sentence := explain_guard(guard):
        return f"{text}, which says: {sentence}"
    return text


def explain_guard(guard: FailedGuard) -> str:
    """Return what the guard with these names requires in the specifications that ship, or nothing."""
    from kubeproof.models.guards import get_guard_sentence  # Most commands start without the specifications.

    return get_guard_sentence(guard.spec, guard.action, guard.guard)


def _format_place(item: Evidence, result: Result) -> str:
    if item.line is None:
        return ""
    return f"line {item.line}: " if item.file == result.subject else f"{make_printable(str(item.file))}:{item.line}: "
