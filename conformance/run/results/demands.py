"""Defines the Demand: something that a pass must have checked or used, since the user has named it or the claim is about it.

The code that reads an option, a key or a file registers its demand in the Account. The work that checks or uses it adds the
same demand to `Account.used`. `decide` gives `holds` only if no demand is left, so work that forgets one cannot pass.

The subjects of a claim, such as the cases of a corpus, are demands too. An engine registers them all before it works, so work on
one never vouches for another. Only a subject can have an excuse in place of a check.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from msgspec import Struct

from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.run.text.english import format_count, join_with_and

NAMED_MAX = 3
"""How many unchecked subjects a result names in its first line."""


class DemandKind(StrEnum):
    """What sort of thing the user has named, or the claim is about."""

    FILE = "file"
    LIMIT = "limit"
    INVARIANT = "invariant"
    HAZARD = "forbidden hazard"
    PROPERTY = "required property"
    BUDGET = "budget"
    VALUE = "value"
    CASE = "case"
    PROCESS = "process"
    PHASE = "phase"
    PART = "part"
    """A file or another part of one input."""

    @property
    def is_subject(self) -> bool:
        """Whether an engine registers the demands of this kind, as the subjects of its claim."""
        return self in (DemandKind.CASE, DemandKind.PROCESS, DemandKind.PHASE, DemandKind.PART)


@dataclass(frozen=True, slots=True)
class Demand:
    """One thing that a pass must cover. Its kind and its name identify it, so the work that uses it needs only these."""

    kind: DemandKind
    name: str
    """The name that the user has written. It is never a value, which could be confidential."""
    problem: str = field(default="", compare=False)
    """What the result says if no work has used it. The sentence contains the name."""
    fix: str = field(default="", compare=False)
    """What the user can do then."""
    place: Place | None = field(default=None, compare=False)

    def make_gap(self) -> Gap:
        """Return the gap of a result whose work has not used this demand. It changes no property that was checked."""
        if self.kind.is_subject:
            problem = self.problem or f"the {self.kind} {self.name} was not checked"
            fix = self.fix or "repeat the check with what it lacks"
        else:
            problem = self.problem or f"the {self.kind} {self.name} has applied to nothing"
            fix = self.fix or "correct it, or remove it"
        cited = (self.place.file, self.place.line) if self.place else None
        reason = f"{problem}; {fix}"
        if problem.endswith("?"):  # It suggests a similar name.
            reason = f"{problem} Otherwise, {self.fix}" if self.fix else problem
        return Gap(GapKind.UNCHECKED, reason, (), cited, doubts=(Doubt(problem, fixes=(fix,), place=self.place),))


class SubjectCount(Struct, frozen=True):
    """How many subjects of one kind a claim has, and what became of them."""

    total: int
    """The number of all of them."""
    checked: int
    """The number of those that were checked."""
    excused: int
    """The number of those that have an excuse in place of a whole check."""

    def describe(self, kind: str) -> str:
        """Return words such as "40 of 42 cases checked, 2 excused"."""
        text = f"{self.checked:,} of {format_count(self.total, kind)} checked"
        return f"{text}, {self.excused:,} excused" if self.excused else text


def count_subjects(unmet: Iterable[Demand], used: Collection[Demand], excused: Collection[Demand]) -> dict[str, SubjectCount]:
    """Return the counts for each kind of subject. One that was checked only apart from an excused failure counts as excused."""
    totals = Counter(demand.kind for demand in {*unmet, *used, *excused})
    checked = Counter(demand.kind for demand in used if demand not in excused)
    excuses = Counter(demand.kind for demand in excused)
    kinds = [kind for kind in DemandKind if kind.is_subject and totals[kind]]
    return {kind.value: SubjectCount(totals[kind], checked[kind], excuses[kind]) for kind in kinds}


def make_gaps(unmet: Sequence[Demand]) -> Iterator[Gap]:
    """Yield a gap for each demand of the user, and one for all subjects of a kind, of which there can be thousands."""
    yield from (demand.make_gap() for demand in unmet if not demand.kind.is_subject)
    for kind in dict.fromkeys(demand.kind for demand in unmet if demand.kind.is_subject):
        yield _make_joint_gap([demand for demand in unmet if demand.kind is kind])


def _make_joint_gap(subjects: Sequence[Demand]) -> Gap:
    first = subjects[0].make_gap()
    if len(subjects) == 1:
        return first
    named = subjects[:NAMED_MAX]
    names = [subject.name for subject in named]
    if rest := len(subjects) - len(named):
        names.append(f"{rest:,} more")
    amount = format_count(len(subjects), subjects[0].kind)
    reason = f"{amount} were not checked: {join_with_and(names)}; for example, {first.reason}"
    return first._replace(reason=reason, doubts=tuple(doubt for subject in named for doubt in subject.make_gap().doubts))
