"""Presents the result of `kubeproof operator`.

A campaign runs many tests with one fault each, and one bug fails many of them. So each problem is a group of failures with the
same effect, which failures.py explains. What was covered, denied, accepted and masked follows.
"""

import os
from collections.abc import Iterator

from msgspec import structs

from kubeproof.conformance.commands.operator.failures import describe_group, describe_hazard, name_faults
from kubeproof.conformance.operators.properties import HOW_TO_ASSERT, NOT_REPLAYED, WITHOUT_FAULT
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.opening import format_release
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes, note_unchecked
from kubeproof.conformance.run.results.details.campaign import CampaignDetails, FailureGroup, ReachedLimit
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count, join_with_and

REMARKS_MAX = 3
"""So many of the campaign's remarks stand in the scope. Those that call for action come first."""


class OperatorPresenter(Presenter[CampaignDetails]):
    """The tests of an operator with one plan."""

    template = "commands/operator/section.html"
    hidden_figures = ("covered", "tested", "untested", "claim", "standby")

    @property
    def hazard_ids(self) -> list[str]:
        return [hazard.id for hazard in self.details.hazards]

    def list_problems(self) -> Iterator[Problem]:
        details = self.details
        problems = [describe_group(group, self._list_fixes(group)) for group in details.groups]
        if self._has_other_cause():
            problems += self.describe_doubts() or super().list_problems()
        problems += map(describe_hazard, details.hazards)
        problems += self._warn_of_denials()
        plan = (Place("", self.result.subject, None),) if os.path.isfile(self.result.subject) else ()
        return (structs.replace(problem, places=problem.places or plan) for problem in problems)

    def _has_other_cause(self) -> bool:
        """Return whether the groups do not explain the verdict. Those that have not recurred are one gap together."""
        return not self.details.groups or (self.result.verdict is Verdict.UNKNOWN and len(self.details.gaps) > 1)

    def describe_doubts(self) -> list[Problem]:
        """Return one problem for all signs that the operator does not work. The first is the likeliest cause of the others."""
        gaps = [gap for gap in self.result.gaps if gap.kind is not GapKind.STOPPED]
        doubts = [doubt for gap in gaps for doubt in gap.doubts]
        if not doubts:
            return []
        first, *others = doubts
        further = [doubt.sentence.removeprefix(WITHOUT_FAULT) for doubt in others]
        why = (*(f"also, {sentence}" for sentence in further), *(gap.reason for gap in gaps if not gap.doubts))
        advice = next((doubt.fixes for doubt in doubts if doubt.fixes), ())
        options = " ".join(f"--accept {doubt.accept}" for doubt in doubts if doubt.accept)
        accept = [f"if this is intended, record that in the plan with {options}"] if options else []
        places = (first.place,) if first.place else ()
        fixes = (*make_fixes(*advice), *self.list_gap_fixes(), *make_fixes(*accept))
        return [Problem(Heading.UNKNOWN, first.sentence, places=places, why=why, fixes=fixes)]

    def _list_fixes(self, group: FailureGroup) -> tuple[Fix, ...]:
        if group.verdict is Verdict.VIOLATED:
            return self.advise_on_group(group)
        if any(gap.endswith(NOT_REPLAYED) for gap in self.details.gaps):
            return make_fixes("run the replay, since the check has ended before it could confirm this failure")
        return make_fixes("run the replay a few times; a failure that does not recur may be a race, or a busy machine")

    def advise_on_group(self, group: FailureGroup) -> tuple[Fix, ...]:
        """Return what to do about a confirmed failure."""
        accept = f"add {group.id} to `accept` in the plan, if this is intended"
        return make_fixes(group.advice or "correct the operator, and run the replay", accept)

    def _warn_of_denials(self) -> Iterator[Problem]:
        if denied := self.details.denied:
            yield Problem(
                Heading.WARNING,
                f"RBAC denies {format_count(len(denied), 'kind')} of request",
                why=tuple(f"it denies the request to {request.message}" for request in denied),
                fixes=make_fixes("allow each in a role of the service account, or do not send it"),
            )

    def list_passed(self) -> Iterator[str]:
        if self.result.verdict is Verdict.HOLDS:
            yield self.details.claim or self.result.message
            yield from self.state_faults()
        if self.details.design and self.details.design.claim:
            yield self.details.design.claim

    def state_faults(self) -> Iterator[str]:
        """Yield the kinds of fault that were injected."""
        if self.details.coverage:
            yield f"it was tested with {name_faults(self.details.coverage)}"

    def list_scope(self) -> Iterator[str]:
        details = self.details
        if self.result.verdict is not Verdict.HOLDS and details.coverage:
            yield f"tested {details.tested}"
        if not self._has_other_cause():
            yield from details.gaps
        if details.standby:
            yield details.standby
        if details.design:
            yield from details.design.remarks
        yield details.untested
        if details.limits:
            yield f"longer faults are not tested: {'; '.join(map(_describe_limit, details.limits))}"
        yield from (f"the plan accepts {effect.message}" for effect in details.accepted)
        advice = {fix for gap in self.result.gaps for doubt in gap.doubts for fix in doubt.fixes}
        yield from (note for note in self._select_remarks() if note not in advice or not self._has_other_cause())

    def _select_remarks(self) -> list[str]:
        """Return the remarks that stand in the scope. The hint at `assert` limits the whole pass, so it always does."""
        return [note for number, note in enumerate(self.details.notes) if number < REMARKS_MAX or note == HOW_TO_ASSERT]

    def list_notes(self) -> Iterator[Note]:
        details = self.details
        yield Note("more remarks", tuple(note for note in details.notes[REMARKS_MAX:] if note != HOW_TO_ASSERT))
        yield Note("masked fields", tuple(f"{mask} (it varies even without a fault)" for mask in details.masks))
        yield Note("unreached faults", tuple(details.not_reached))
        yield note_unchecked(self.result)

    def list_counts(self) -> Iterator[str]:
        if self.details.groups:
            yield f"{self.details.failed:,} failed"
        if release := format_release(self.result):
            yield release


def _describe_limit(limit: ReachedLimit) -> str:
    faults = join_with_and(f"`{kind}`" for kind in limit.faults)
    return f"in {format_count(limit.tests, 'test')}, {faults} ended after {limit.amount}"
