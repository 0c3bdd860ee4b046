"""Warns of the acceptances that a complete run has not needed, since each would hide its problem if that came back.

A run that has a gap or invalid input shows nothing about them. Nor does that of a pull request, which omits what is unchanged.
"""

from collections.abc import Iterable, Sequence

from kubeproof.conformance.manifests.reading.accepted import FILE, LEFT_OUT, Acceptance, Usage
from kubeproof.conformance.run.results.details.manifests import ManifestsDetails, ManifestWarning
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

ADVICE = "remove it, since it would hide the problem if that came back; keep it only if a check with other options needs it"


def warn_of_unneeded(results: Sequence[Result], entries: Iterable[Acceptance], usage: Usage, *, has_all_events: bool) -> None:
    """Add a warning to the last result for each of the entries that the run could have needed, and has not."""
    events = [result.details for result in results if isinstance(result.details, ManifestsDetails)]
    if not events or any(result.gaps or result.verdict is Verdict.INVALID for result in results):
        return
    # A search may stop at one violation of a property, before it comes to the accepted one.
    violated = {violation.property for event in events for violation in event.violations or ()}
    warnings = []
    for entry in entries:
        is_searched = any(entry.applies_to(each.event) for each in events) if entry.event else has_all_events
        is_for_changes = entry.property == LEFT_OUT and entry.kind == FILE.lower()  # Each later change of the file needs it.
        if is_searched and not (usage.has_needed(entry) or is_for_changes or entry.property in violated):
            warnings.append(ManifestWarning(_describe(entry), entry.file, entry.line, advice=ADVICE))
    last = events[-1]
    for warning in dict.fromkeys(warnings):
        last.warnings = [*last.warnings, warning]
        last.notes = [*last.notes, warning.what]


def _describe(entry: Acceptance) -> str:
    subject = f" for {entry.kind.lower()}/{entry.name or '*'}" if entry.kind else ""
    namespace = f" in the namespace {entry.namespace}" if entry.namespace not in (None, "", "default") else ""
    event = f" on {entry.event}" if entry.event else ""
    return f"this run has not needed the entry of `accept` that allows {entry.property}{event}{subject}{namespace}"
