"""Makes the parts of a Diagnosis from the fields that all kinds of result share."""

from collections.abc import Iterable, Sequence

from kubeproof.conformance.report.diagnosis import Fix, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.results.details.evidence import Evidence, FailedGuard, Place
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import list_unchecked

FEW_NAMES = 5
"""A line that starts with more ids than this hides what it says about them."""


def make_fixes(*advice: str) -> tuple[Fix, ...]:
    """Return a fix for each advice that is not empty."""
    return tuple(Fix(text) for text in advice if text)


def list_places(evidence: Iterable[Evidence]) -> tuple[Place, ...]:
    """Return the evidence that stands in a line of a file."""
    return tuple(Place(item.what, item.file, item.line) for item in evidence if item.file and item.line)


def list_steps(evidence: Iterable[Evidence]) -> tuple[str, ...]:
    """Return the other evidence."""
    return tuple(item.what for item in evidence if not (item.file and item.line))


def describe_invalid_input(result: Result) -> Problem:
    """Return the problem of an `invalid` result. Its one sentence has the file, the line, and what was expected."""
    error = result.input_error
    if error is None:
        return Problem(Heading.INVALID, result.message)
    return Problem(Heading.INVALID, result.message, places=(Place("", error.where, error.line, error.source),))


def describe_gaps(result: Result, fixes: tuple[Fix, ...]) -> Problem:
    """Return the problem of an `unknown` result."""
    places = dict.fromkeys(Place("", *gap.place) for gap in result.gaps if gap.place)
    ids = (result.property,) if result.property else ()
    return Problem(Heading.UNKNOWN, result.message, ids, tuple(places), fixes=fixes)


def list_gap_reasons(gaps: Iterable[Gap]) -> list[str]:
    """Return what is missing of the work, apart from what a finding has made needless."""
    return [*dict.fromkeys(gap.reason for gap in gaps if gap.kind is not GapKind.STOPPED)]


def note_unchecked(result: Result) -> Note:
    """Return the properties that were not checked, with the reasons."""
    by_reason: dict[str, list[str]] = {}
    for name, reason in list_unchecked(result).items():
        by_reason.setdefault(reason, []).append(name)
    return Note("unchecked properties", tuple(_state_reason(reason, names) for reason, names in by_reason.items()))


def _state_reason(reason: str, names: Sequence[str]) -> str:
    if len(names) > FEW_NAMES:
        return f"{len(names)} properties: {reason} ({', '.join(names)})"
    return f"{', '.join(names)}: {reason}"


def state_guard(guard: FailedGuard) -> str:
    """Return which guard of a specification forbids something, and what it requires."""
    text = f"this breaks the rule {guard.spec}.{guard.action}.{guard.guard}"
    if sentence := explain_guard(guard):
        return f"{text}, which says: {sentence}"
    return text


def explain_guard(guard: FailedGuard) -> str:
    """Return what the guard with these names requires in the specifications that ship, or nothing."""
    from kubeproof.models.guards import get_guard_sentence  # Most commands start without the specifications.

    return get_guard_sentence(guard.spec, guard.action, guard.guard)
