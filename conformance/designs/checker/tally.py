"""What the check of a run against a design has found. It is plain data without values of fields, so a worker can return it."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS


class Remark(NamedTuple):
    """A sentence about a line of the logs, or about the write at a position in a test."""

    place: int
    text: str


class StaleWrite(NamedTuple):
    """A write of the operator that a decision explains only by outdated versions."""

    remark: Remark
    decision: str
    time: int
    """The position in the `Past` of the version since which no decision explains it."""
    lag: float
    """For how long at least they had been outdated: seconds in a log, and a number of writes in a test."""


class Violation(NamedTuple):
    """A write that no decision explains, or that makes a property false. `code` is the nearest decision, if there is one."""

    property: str
    code: str
    place: int
    resource: str
    key: str
    """NAMESPACE/NAME of the written object."""
    sentence: str
    cause: str
    advice: str
    declaration: Place
    """The line of the design that the cause is about."""
    versions: Sequence[Remark] = ()
    """The versions that the names in the cause stand for."""
    breaches: Sequence[Remark] = ()
    """If a property is false, the earlier events with which the run has left the assumptions of its proof."""
    stale_write: StaleWrite | None = None
    """If a property is false, the write by which a lagging cache or a late request explains that."""


@dataclass(slots=True)
class Tally:
    """The numbers count writes of the operator."""

    accepted: int = 0
    rejected: int = 0
    external: int = 0
    """Those that a decision explains, if its guards about resources outside the cluster were true."""
    stutters: int = 0
    """Those that change no field of their kind."""
    refused: int = 0
    """Those that have failed, and of which it is not known what they could have stored."""
    undecided: Counter[str] = field(default_factory=Counter)
    """By the cause."""
    first_undecided: dict[str, Remark] = field(default_factory=dict)
    undeclared: Counter[str] = field(default_factory=Counter)
    """By their resource, those of objects that belong to no kind."""
    taken: Counter[str] = field(default_factory=Counter)
    """By step, those that it explains."""
    repeated: set[str] = field(default_factory=set)
    """The steps that explain a write which has only repeated the stored fields, but could have changed them."""
    attempted: set[str] = field(default_factory=set)
    """The steps that explain a write, may explain one, or come nearest to a rejected one."""
    stale: list[StaleWrite] = field(default_factory=list)
    violations: list[Violation] = field(default_factory=list)
    applied: set[str] = field(default_factory=set)
    """The properties and goals that some write or object was subject to, even if a proof does not cover the run."""
    checked: set[str] = field(default_factory=set)
    """The properties of the design that were evaluated on the whole run."""
    unchecked: dict[str, str] = field(default_factory=dict)
    """The other properties, each with the reason."""
    has_rested: bool = False
    """Whether a step of the plan has converged, so that the goals were evaluated."""
    uncovered: Remark | None = None
    """The first event that breaks an assumption of the proof, such as an edit by a user."""
    broken: set[str] = field(default_factory=set)
    """The names of all broken assumptions."""
    has_unknown_objects: bool = False
    """Whether some objects or writes are unknown, which may break an assumption, too."""
    filled: set[str] = field(default_factory=set)
    """Each KIND.FIELD that had a value in some version."""
    watched: set[str] = field(default_factory=set)
    """The kinds of whose resources the operator has opened a watch."""
    excused: dict[str, str] = field(default_factory=dict)
    """The properties that were false after an event of the harness had broken an assumption, each with that event."""
    inferred: Sequence[str] = ()
    """The clients that were taken for the operator."""

    def list_checked(self) -> list[str]:
        """Return the properties with a comparison that could have failed."""
        return [*([FOLLOWS] if self.accepted else []), *sorted(self.checked)]

    def add(self, other: Tally) -> None:
        """Add the numbers of another test of a campaign. Its violations and undecided writes stay with that test."""
        self.accepted += other.accepted
        self.rejected += other.rejected
        self.external += other.external
        self.stutters += other.stutters
        self.refused += other.refused
        self.undecided += other.undecided
        self.undeclared += other.undeclared
        self.taken += other.taken
        self.repeated |= other.repeated
        self.attempted |= other.attempted
        self.applied |= other.applied
        self.checked |= other.checked
        # The reasons of the first test that came to rest are kept, since earlier tests have not evaluated any goal.
        self.unchecked = other.unchecked | self.unchecked if self.has_rested else self.unchecked | other.unchecked
        self.has_rested |= other.has_rested
        self.uncovered = self.uncovered or other.uncovered
        self.broken |= other.broken
        self.has_unknown_objects |= other.has_unknown_objects
        self.watched |= other.watched
        self.excused = other.excused | self.excused
        self.filled |= other.filled
