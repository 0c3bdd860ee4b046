"""Searches for edits with which a blocked pull request passes, for `kubeproof verify --diff`.

The suggested fixes are tried first. For what they leave, the parts of the change that cause it are taken back. An edit
counts only if the whole check with it has fewer failures, and neither a new failure, a new warning nor anything newly unchecked.
The search is bounded by a number of checks, so every machine writes the same diff.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from math import inf
from pathlib import Path
from typing import NamedTuple

from msgspec import UNSET

from kubeproof.conformance.manifests.pull_requests.base import Base
from kubeproof.conformance.manifests.repairs.edits import Edits, derive_edits, overlaps, read_editable, split_lines
from kubeproof.conformance.manifests.repairs.secrecy import list_confidential_lines
from kubeproof.conformance.manifests.repairs.workspace import Check, Workspace
from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.evidence import Edit
from kubeproof.conformance.run.results.details.manifests import (
    BaseDetails,
    Failure,
    ManifestsDetails,
    ManifestViolation,
    Repair,
    Repairs,
)
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count

SUGGESTION_CHECKS_MAX = 12
CHECKS_MAX = 40
INTERRUPTIONS = GapKind.LIMIT, GapKind.FAILED_WORK, GapKind.INTERNAL_ERROR
"""No line of a change is to blame for these."""


class _Standing(NamedTuple):
    """What a check has against a pull request."""

    failures: frozenset[Failure]
    remarks: frozenset[object]
    """What is warned of, or not checked."""


def find_repairs(results: Sequence[Result], base: Base, check: Check, limits: Limits) -> Repairs:
    """Return tested edits for the results of a pull request, and mark the suggestions that they make. Raises OSError."""
    if not _assess(results).failures:
        return Repairs([], is_enough=False)
    with make_scratch_folder() as scratch:
        search = _Search(results, base, Workspace(base, check, Path(scratch)), limits)
        with suppress(LimitReached):
            search.try_suggestions()
            search.take_back()
    for result, violation in _list_violations(results):
        for suggestion in violation.suggestions or ():
            for repair in search.repairs:
                if repair.edits in base.candidates.get(result.subject, {}).get(suggestion.patch, ()):
                    suggestion.targets = [edit.locate() for edit in repair.edits]
                    suggestion.is_tested = True
    return Repairs(search.repairs, search.has_passed(), stop=search.stop or UNSET)


class _Search:
    """At any time, its `repairs` have been checked together."""

    def __init__(self, results: Sequence[Result], base: Base, workspace: Workspace, limits: Limits) -> None:
        self.repairs: list[Repair] = []
        self.stop = ""
        """Why the machine could not finish the search, if so."""
        self._results = results
        self._base = base
        self._workspace = workspace
        self._limits = limits
        self._first = _assess(results)
        self._checked: dict[frozenset[Edit], Sequence[Result]] = {frozenset(): results}

    def has_passed(self) -> bool:
        """Return whether all results hold with the repairs."""
        return all(self._checked[frozenset(_join(self.repairs))])

    def try_suggestions(self) -> None:
        """Keep the first candidate that works for each violation. Raises LimitReached."""
        for failure, what, edits in self._list_candidates():
            kept = _join(self.repairs)
            before = self._find_failures(kept)
            if len(self._checked) > SUGGESTION_CHECKS_MAX:
                return
            if failure not in before or any(overlaps(edit, kept) for edit in edits):
                continue
            after = self._find_failures((*kept, *edits))
            if after < before and failure not in after:
                self.repairs.append(Repair(what, edits, sorted(before - after)))

    def take_back(self) -> None:
        """Take back what causes the other failures: besides the suggestions if possible, or else instead. Raises LimitReached."""
        suggested = self.repairs
        # Most often, the likeliest edit is enough.
        for repairs, count in (suggested, 1), (suggested, None), ([], None):
            failures = self._find_failures(_join(self.repairs))
            if not failures:
                return
            kept = _join(repairs)
            edits = tuple(edit for edit in self._reversals if not overlaps(edit, kept))[:count]
            remaining = self._find_failures((*kept, *edits))
            if remaining < failures:
                self._keep_reversal(repairs, self._shrink(kept, edits, remaining), remaining)

    def _keep_reversal(self, repairs: Sequence[Repair], edits: Edits, remaining: frozenset[Failure]) -> None:
        with suppress(LimitReached):
            if self._find_failures(edits) == remaining:  # The suggestions have only cured symptoms of these lines.
                repairs = []
        count = sum(max(edit.removed, len(edit.text.splitlines())) for edit in edits)
        fixed = self._find_failures(_join(repairs)) - remaining
        self.repairs = [*repairs, Repair(f"take back {format_count(count, 'line')} of the change", edits, sorted(fixed))]

    def _shrink(self, kept: Edits, edits: Edits, remaining: frozenset[Failure]) -> Edits:
        """Return as few of some edits as do the same, by dropping ever smaller parts."""
        with suppress(LimitReached):
            size = len(edits)
            while size > 1:
                size = (size + 1) // 2
                for start in reversed(range(0, len(edits), size)):
                    fewer = edits[:start] + edits[start + size :]
                    if self._find_failures((*kept, *fewer)) == remaining:
                        edits = fewer
        return edits

    def _list_candidates(self) -> Iterator[tuple[Failure, str, Edits]]:
        for result, violation in _list_violations(self._results):
            for suggestion in violation.suggestions or ():
                if suggestion.causes_overlap:  # A diff is applied without much reading, and this one can destroy data.
                    continue
                for edits in self._base.candidates.get(result.subject, {}).get(suggestion.patch, ()):
                    yield violation.identify(result.subject), suggestion.state(), edits

    @cached_property
    def _reversals(self) -> list[Edit]:
        """The edits that take the change back, those next to the lines of the failures first."""
        lines = [(violation.file, violation.line) for _, violation in _list_violations(self._results)]
        lines += [(result.input_error.where, result.input_error.line) for result in self._results if result.input_error]
        edits: list[Edit] = []
        for name in self._results[-1].get_details(BaseDetails).changed_files:
            new = read_editable(Path(name))
            old = read_editable(self._base.folder / name)
            if new is not None and old is not None:
                confidential = list_confidential_lines(name, old, is_written=True)
                edits += [edit for edit in derive_edits(name, new, old) if confidential.isdisjoint(split_lines(edit.text))]

        def measure_distance(edit: Edit) -> float:
            return min((abs(edit.line - (line or 1)) for file, line in lines if file == edit.file), default=inf)

        return sorted(edits, key=measure_distance)

    def _find_failures(self, edits: Edits) -> frozenset[Failure]:
        """Return the failures with some edits. Edits that do other harm fix nothing. Raises LimitReached."""
        key = frozenset(edits)
        if key not in self._checked:
            if len(self._checked) > CHECKS_MAX:
                raise LimitReached(f"{CHECKS_MAX} checks")
            self._checked[key] = self._check_with(edits) if self._workspace.allows(edits) else self._results
        standing = _assess(self._checked[key])
        return standing.failures if standing.remarks <= self._first.remarks else self._first.failures

    def _check_with(self, edits: Edits) -> list[Result]:
        """Return the results with some edits. Raises LimitReached, since an interrupted check says nothing of them."""
        try:
            self._limits.check()
            results = self._workspace.check_with(edits)
            known = {gap for result in self._results for gap in result.gaps}
            for gap in (gap for result in results for gap in result.gaps):
                if gap.depends_on_runner and gap not in known:
                    raise LimitReached(gap.reason, gap.limit)
        except LimitReached as limit:
            self.stop = str(limit)
            raise
        return results


def _assess(results: Sequence[Result]) -> _Standing:
    failures = {violation.identify(result.subject) for result, violation in _list_violations(results)}
    remarks: set[object] = set()
    for result in results:
        details = result.details
        if result.verdict is Verdict.UNKNOWN and any(gap.kind in INTERRUPTIONS for gap in result.gaps):
            remarks.add((result.subject, details.get("event")))
        elif result.verdict in (Verdict.UNKNOWN, Verdict.INVALID):
            failures.add(Failure(result.subject))
        if isinstance(details, ManifestsDetails | BaseDetails):
            remarks.update((result.subject, warning.file) for warning in details.warnings)
        if isinstance(details, BaseDetails):
            remarks.update(name for name, fate in details.changed_files.items() if fate == "not_checked")
    return _Standing(frozenset(failures), frozenset(remarks))


def _list_violations(results: Iterable[Result]) -> Iterator[tuple[Result, ManifestViolation]]:
    for result in results:
        if isinstance(result.details, ManifestsDetails):
            yield from ((result, violation) for violation in result.details.violations)


def _join(repairs: Iterable[Repair]) -> Edits:
    return tuple(edit for repair in repairs for edit in repair.edits)
