"""The Presenter, which makes the Diagnosis of a result, and the pictures of its section on the page.

It knows the fields that results have in common. Each command has a subclass for its own details, in commands/NAME/presenter.py,
so no writer has to ask which command has made a result.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, ClassVar, Generic, Self, TypeVar, cast

from msgspec import UNSET, structs

from kubeproof.conformance.report import opening, problems
from kubeproof.conformance.report.diagnosis import Diagnosis, Fix, Note, Problem, Table, merge, name_input
from kubeproof.conformance.report.fields import get_evidence, get_line, get_rejection
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import Evidence, Place, PropertyViolation
from kubeproof.conformance.run.results.gaps import Limit, name_reached_limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import format_property_counts, list_unchecked
from kubeproof.conformance.run.text.english import format_count

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture
    from kubeproof.conformance.run.results.details.exploration import ExploredHazard

DetailsT_co = TypeVar("DetailsT_co", bound=Details, covariant=True)

SHOWN_ELSEWHERE = frozenset({"counterexample", "replay", "run", "line"})
"""These fields have their own position on the page."""
IN_MESSAGE = frozenset({"event", "accepted", "node", "reason", "field", "expected", "seen"})
"""The message about a rejected event repeats these fields."""


@dataclass
class Presenter(Generic[DetailsT_co]):
    """One result, as people read it."""

    result: Result
    label: str = field(default="", kw_only=True)
    """What people read in place of a terse subject. Files for other tools keep that, since it identifies the result."""
    next_step: str = field(default="", kw_only=True)
    """It replaces the advice on a violation, where the command knows more about the input than the result does."""
    caveat: str = field(default="", kw_only=True)
    """What the caller has assumed about the input. It joins the scope."""
    given_limits: Sequence[Limit] = field(default=(), kw_only=True)
    """The limits that the user has set. A gap that does not know its limit may have reached any of them."""

    template: ClassVar[str] = "section.html"
    """It draws the section of the page. That of a command extends this one, and is named from conformance/."""
    opening_template: ClassVar[str | None] = None
    """It draws a picture that follows the first problem. On a page with several results, the picture opens its section."""
    overview_template: ClassVar[str | None] = None
    """It draws all results of this class together, above the sections, and links to them."""
    index_template: ClassVar[str | None] = None
    """It lists all results of this class below the sections."""
    hidden_figures: ClassVar[tuple[str, ...]] = ()

    # ---- what the details contain

    @property
    def details(self) -> DetailsT_co:
        """The details, by whose type commands/table.py has chosen this class."""
        return cast("DetailsT_co", self.result.details)

    @property
    def ci_verdict(self) -> Verdict:
        """The verdict for the exit code and for CI. It differs where a violation is expected."""
        return self.result.verdict

    @property
    def has_passed(self) -> bool:
        """Whether CI accepts the result."""
        return self.ci_verdict is Verdict.HOLDS

    @property
    def violations(self) -> Sequence[PropertyViolation]:
        """The violations that have evidence of their own, the main one first."""
        return ()

    @property
    def hazards(self) -> Sequence[ExploredHazard]:
        """The hazards that a search has reached."""
        return ()

    @property
    def hazard_ids(self) -> Sequence[str]:
        """The hazards that a search or a test has met, and that fail no check."""
        return [hazard.id for hazard in self.hazards]

    @property
    def has_only_forbidden_hazards(self) -> bool:
        """Whether there are violations, and each is a hazard that the user has forbidden."""
        return False

    @property
    def counterexample(self) -> str | None:
        """The path of the Run that a search has written for a violation."""
        return None

    @property
    def run(self) -> str | None:
        """The path of the Run that the command has written."""
        return self.counterexample

    @property
    def replay(self) -> str | None:
        """The command that reproduces the result."""
        return None

    def sort_evidence(self, evidence: Sequence[Evidence]) -> Sequence[Evidence]:
        """Return evidence in the order in which it is told."""
        return evidence

    # ---- words

    @property
    def heading(self) -> Heading:
        """The first word, in the terminal and on the page."""
        if self.result.verdict is Verdict.HOLDS and self.hazard_ids:
            return Heading.HAZARD
        if self.has_only_forbidden_hazards:
            return Heading.FAILING_HAZARD
        return Heading[self.result.verdict.name]

    @property
    def title(self) -> str:
        """It distinguishes the result from the others of its command."""
        return self.result.subject

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        """Yield the conditions and the amounts of the work, such as "10 events"."""
        return opening.list_amounts(self.result, has_statistics=has_statistics)

    def state_claim(self) -> str:
        """Return what `holds` means for a result without a message."""
        return ""

    def advise_on_gaps(self) -> str:
        """Return what to do about `unknown`."""
        return ""

    def advise_on_violation(self) -> str:
        """Return what to do about `violated`."""
        if self.violations:
            return self.violations[0].advice or ""
        return ""

    # ---- the diagnosis

    def diagnose(self) -> Diagnosis:
        """Return all that people are told about this result."""
        return Diagnosis(
            problems=tuple(map(self._quote_places, self.list_problems())),
            tables=tuple(self.list_tables()),
            passed=tuple(self.list_passed()),
            scope=tuple(self.list_scope()),
            notes=tuple(self.list_notes()),
            counts=(*opening.describe_subjects(self.result), *self.list_counts()),
        )

    @classmethod
    def diagnose_together(cls, presenters: Sequence[Self], *, is_named: bool) -> Diagnosis:
        """Return one diagnosis for several results. If `is_named`, the command has several inputs, so each part names its own."""
        parts = [presenter.diagnose() for presenter in presenters]
        if len(parts) == 1 and not is_named:
            return parts[0]
        shared = [text for text in parts[0].scope if len(parts) > 1 and all(text in part.scope for part in parts)]
        named = [Diagnosis(scope=tuple(shared), heading=parts[0].heading)]
        for presenter, part in zip(presenters, parts, strict=True):
            scope = tuple(text for text in part.scope if text not in shared)
            size = Note("sizes", (", ".join(part.counts),) if part.counts else ())
            partial = size.lines if list_unchecked(presenter.result) or presenter.result.excused else ()
            own = structs.replace(part, scope=scope, notes=(*part.notes, size), partial=partial)
            named.append(name_input(own, presenter.page_title))
        return structs.replace(merge(named), counts=list_joint_counts(presenters))

    def list_problems(self) -> Iterable[Problem]:
        """Yield each cause of bad news. A result that has not passed has at least one."""
        if self.result.verdict is Verdict.INVALID:
            yield problems.describe_invalid_input(self.result)
        elif self.result.verdict is Verdict.UNKNOWN:
            yield problems.describe_gaps(self.result, self.list_gap_fixes())
        elif self.result.verdict is Verdict.VIOLATED:
            yield from self.describe_violations()

    def describe_violations(self) -> Iterable[Problem]:
        """Yield the problems of a `violated` result. By default, that is its message with its evidence."""
        evidence = self.sort_evidence(get_evidence(self.result))
        guard = get_rejection(self.result).guard
        yield Problem(
            self.heading,
            self.result.message,
            ids=(self.result.property,) if self.result.property else (),
            places=problems.list_places(evidence),
            why=(problems.state_guard(guard),) if guard else (),
            steps=problems.list_steps(evidence),
            fixes=problems.make_fixes(self.next_step or self.advise_on_violation()),
            replay=self.replay or "",
        )

    def list_gap_fixes(self) -> tuple[Fix, ...]:
        """Return what to do about `unknown`: raise the limit that has stopped the check, or follow the command's advice."""
        limits = name_reached_limits(self.result.gaps, self.given_limits)
        return problems.make_fixes(limits and f"run it again with a higher {limits}", self.advise_on_gaps())

    def list_tables(self) -> Iterable[Table]:
        """Return the tables that answer the command's question."""
        return ()

    def list_passed(self) -> Iterable[str]:
        """Yield what was checked of this input, and is right. A result without problems has at least one such sentence."""
        if self.result.verdict is Verdict.HOLDS:
            yield self.result.message or self.state_claim() or self.page_title

    def list_scope(self) -> Iterable[str]:
        """Yield the most important things that were assumed or not checked. The gaps of `unknown` are its problem."""
        if self.result.verdict is Verdict.VIOLATED:
            yield from problems.list_gap_reasons(self.result.gaps)

    def list_notes(self) -> Iterable[Note]:
        """Yield what only `-v` prints."""
        if self.result.verdict is Verdict.INVALID:
            return
        yield problems.note_unchecked(self.result)
        counted = {*self.list_work(has_statistics=False)}
        yield Note("statistics", tuple(text for text in self.list_work(has_statistics=True) if text not in counted))

    def list_counts(self) -> Iterable[str]:
        """Return the size and the conditions of the work."""
        if self.result.verdict is Verdict.INVALID:
            return ()
        properties = format_property_counts(self.result, has_zero=False)
        return filter(None, (*self.list_work(has_statistics=False), properties, opening.format_release(self.result)))

    def quote(self, place: Place) -> Place:
        """Return a place with the text of its line. Only a command knows what is confidential in its input."""
        return place

    def _quote_places(self, problem: Problem) -> Problem:
        return structs.replace(problem, places=tuple(map(self.quote, problem.places)))

    # ---- the page

    @property
    def has_section(self) -> bool:
        """Whether the page has more than an item of the index for it."""
        return True

    @property
    def page_title(self) -> str:
        """The title of its section."""
        return self.label or self.title

    def complete(self) -> AnyPresenter:
        """Return the presenter with what only the page needs, and what takes time to compute."""
        return self

    def label_verdict(self) -> tuple[str, str]:
        """Return the verdict in words, and the verdict whose colour it gets."""
        return self.heading.word, self.heading.colour

    def select_figures(self) -> dict[str, object]:
        """Return the numbers and words of the details that the page does not show elsewhere."""
        hidden = SHOWN_ELSEWHERE.union(self.hidden_figures)
        if get_rejection(self.result).reason is not UNSET:
            hidden |= IN_MESSAGE
        fields = structs.asdict(self.details)
        return {name: value for name, value in fields.items() if name not in hidden and isinstance(value, int | float | str)}

    def list_steps(self) -> Sequence[Evidence]:
        """Return what the page lists with the picture."""
        return self.sort_evidence(get_evidence(self.result))

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        """Return the picture of the Run that the command has written."""
        from kubeproof.conformance.report.pictures import Picture, draw_run

        if self.run:
            return draw_run(self.run, steps, get_line(self.result), is_fresh=True)
        return Picture()

    def draw_hazards(self) -> Iterable[tuple[ExploredHazard, Picture, list[Evidence]]]:
        """Return each hazard that has steps of its own, with its picture and these steps."""
        return ()


AnyPresenter = Presenter[Details]
Present = Callable[[Result], AnyPresenter]


def list_joint_counts(presenters: Sequence[AnyPresenter]) -> tuple[str, ...]:
    """Return the counts in the last line about several results. It has the skipped lines, which may be damaged events."""
    skipped = sum(getattr(presenter.result.details, "skipped_lines", 0) or 0 for presenter in presenters)
    releases = dict.fromkeys(opening.format_release(presenter.result) for presenter in presenters)
    return count_passed(presenters), *filter(None, (format_count(skipped, "skipped line") if skipped else "", *releases))


def count_passed(presenters: Sequence[AnyPresenter]) -> str:
    """Say how many of the results have passed."""
    passed = sum(presenter.has_passed for presenter in presenters)
    return f"{passed:,} of {len(presenters):,} {'check' if len(presenters) == 1 else 'checks'} passed"
