"""Tells the hundreds of results of `kubeproof verify --shipped` on one screen.

Only a failure is diagnosed by its presenter. What has passed is counted, mainly in the table of totals.py.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from kubeproof.conformance.commands.verify import guards
from kubeproof.conformance.commands.verify.advice import advise_on_changes
from kubeproof.conformance.commands.verify.changes import is_only_changed
from kubeproof.conformance.commands.verify.claims import read_claims
from kubeproof.conformance.commands.verify.parts import PARTS, Part
from kubeproof.conformance.commands.verify.totals import Totals
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, make_table, merge, name_input
from kubeproof.conformance.report.fields import get_kept_time
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import AnyPresenter, count_passed
from kubeproof.conformance.report.problems import list_gap_reasons, make_fixes
from kubeproof.conformance.report.together import diagnose_all, has_failed
from kubeproof.conformance.run.results.gaps import GapKind, name_reached_limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.run.text.progress import is_progress_shown
from kubeproof.conformance.scenarios.findings import UNVIOLATED

CHANGES_MAX = 5
"""The screen names so many of the checks that have only changed."""


@dataclass
class Overview:
    """One run of the checks that ship."""

    tell: Callable[[str], None] | None
    """It reports each finished group to a log, which has no progress line."""
    skipped: Sequence[str] = ()
    """What the run omits."""
    parts: Sequence[Part] = PARTS
    """What it is about."""
    _groups: list[tuple[str, str]] = field(default_factory=list, init=False)

    def follow_group(self, name: str, pending: Iterable[AnyPresenter]) -> Iterator[AnyPresenter]:
        """Yield the results of a group, and tell when it is complete."""
        presenters = []
        for presenter in pending:
            presenters.append(presenter)
            yield presenter
        passed = count_passed(presenters)
        self._groups.append((name, passed))
        if self.tell and not is_progress_shown():
            self.tell(f"{name}: {passed}")

    def diagnose(self, presenters: Sequence[AnyPresenter]) -> Diagnosis:
        """Return the failures, and the evidence for each part of the control plane."""
        results = [presenter.result for presenter in presenters]
        stopped = [*filter(_is_only_stopped, presenters)]
        failed = [presenter for presenter in presenters if not presenter.has_passed and not _is_only_stopped(presenter)]
        changed = [presenter.result for presenter in failed if is_only_changed(presenter.result)]
        failed = [presenter for presenter in failed if not is_only_changed(presenter.result)]
        problems = [_describe_stopped(stopped)] if stopped else []
        if changed:
            problems.append(_describe_changed(changed, self.parts, is_all=not (failed or stopped)))
        groups = Note("groups", table=make_table(self._groups, heads=0))
        totals = Totals(results, self.parts, read_claims())
        overview = Diagnosis(
            problems=tuple(problems),
            tables=(totals.tabulate(),),
            passed=tuple(totals.list_headlines()),
            scope=(*self.skipped, *totals.list_conditions(), _state_kept(results)),
            notes=(
                *totals.list_notes(),
                *guards.note_unreached_guards(results, self.parts),
                groups,
                Note("checks", tuple(map(_state_check, presenters))),
            ),
            counts=(self._count_checks(presenters),),
        )
        return merge([_diagnose_failures(failed), overview])

    def _count_checks(self, presenters: Sequence[AnyPresenter]) -> str:
        if has_failed(presenters):
            return count_passed(presenters)
        return format_count(len(presenters), "check")


def _diagnose_failures(failed: Sequence[AnyPresenter]) -> Diagnosis:
    diagnosis = diagnose_all(failed)
    subjects = {presenter.result.subject for presenter in failed}
    if len(subjects) == 1:  # A presenter does not name the only input, but here the user has not chosen it.
        diagnosis = name_input(diagnosis, subjects.pop())
    return Diagnosis(diagnosis.problems, notes=diagnosis.notes)


def _is_only_stopped(presenter: AnyPresenter) -> bool:
    """Return whether the user's limit is all that a result has to tell. Once the time is up, hundreds are like that."""
    result = presenter.result
    causes = {gap.kind for gap in result.gaps} - {GapKind.STOPPED}  # A search also lists what the limit has left open.
    return bool(presenter.given_limits) and result.verdict is Verdict.UNKNOWN and causes == {GapKind.LIMIT}


def _describe_stopped(stopped: Sequence[AnyPresenter]) -> Problem:
    gaps = [gap for presenter in stopped for gap in presenter.result.gaps]
    limits = name_reached_limits(gaps, stopped[0].given_limits)
    return Problem(
        Heading.UNKNOWN,
        f"a limit has stopped {format_count(len(stopped), 'check')}",
        why=(list_gap_reasons(gaps)[0],),
        fixes=make_fixes(limits and f"run it again with a higher {limits}"),
    )


def _describe_changed(changed: Sequence[Result], parts: Sequence[Part], *, is_all: bool) -> Problem:
    """Return one problem for all checks that have only changed. If that `is_all` that has failed, they can be pinned."""
    change = f"the number of states or the Run has changed in {format_count(len(changed), 'check')}"
    lines = [f"{result.subject}: {result.message.partition(', but ')[2]}" for result in changed]
    others = [f"{format_count(len(lines) - CHANGES_MAX, 'further check')}, which -v lists"] if lines[CHANGES_MAX:] else []
    return Problem(
        Heading.DIFFERS,
        f"{UNVIOLATED}, but {change}" if is_all else f"{change}, in which {UNVIOLATED}",
        why=(*lines[:CHANGES_MAX], *others),
        fixes=make_fixes(
            advise_on_changes(changed, parts) if is_all else "resolve the other problems first, which may be the cause"
        ),
    )


def _state_kept(results: Sequence[Result]) -> str:
    """Say how many results come from the cache."""
    times = [*filter(None, map(get_kept_time, results))]
    if not times:
        return ""
    oldest = datetime.fromisoformat(min(times))
    reused = f"{len(times):,} of {len(results):,} checks were reused, since no edit has reached them"
    return f"{reused}; the oldest ran at {oldest:%Y-%m-%d %H:%M} UTC"


def _state_check(presenter: AnyPresenter) -> str:
    result = presenter.result
    text = f"{result.subject}: {result.message or presenter.heading.word}"
    if counts := ", ".join(presenter.list_counts()):
        text += f" ({counts})"
    return text
