"""What engine.py returns: how many writes of each controller the reference explains, and a `Deviation` for each of the others.

A deviation is only an observation. Commands report one without a gap as a finding.
"""

from collections import Counter
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer
from kubeproof.conformance.systems.kubernetes.objects.fields import at


class Status(StrEnum):
    """What became of a write."""

    EXPLAINED = "explained"
    UNEXPLAINED = "unexplained"
    UNDECIDED = "undecided"
    """The recording lacks what is needed to tell."""
    MISSING = "missing"
    """The reference sends it, and the controller did not, although the recording went on."""
    EXEMPT = "exempt"
    """The reference has no such controller, or users have declared it their own."""


@dataclass(frozen=True)
class Bound:
    """Stands for the reference's value where only a condition on it is known, such as "at most 6"."""

    text: str


class Difference(NamedTuple):
    """A field in which a logged write differs from that of the reference. A value is None where the field is absent."""

    path: tuple[str, ...]
    logged: Any
    reference: Any


class Deviation(NamedTuple):
    """A write that is not explained. For a missing one, `place` is that of the change which called for it."""

    status: Status
    controller: str
    place: int
    time: float
    request: str
    """The method and the path of the logged write, or "" if it is missing."""
    reference: str = ""
    """The same of the nearest write of the reference, or "" if that writes nothing."""
    differences: tuple[Difference, ...] = ()
    """If only one side writes the object, the other has its stored values."""
    gap: Gap | None = None
    """Why this proves no violation, or None if it does."""
    has_body: bool = True
    deleted: str = ""
    """The object that the write has deleted or has marked for that, such as "pods default/web"."""
    created: str = ""
    """The name that the body of a POST asks for, since its path has none."""


def name_created(body: Any) -> str:
    """Return the name in the body of a creation. A suffix that the server generates is "xxxxx"."""
    prefix = at(body, "metadata", "generateName")
    return str(at(body, "metadata", "name") or (f"{prefix}xxxxx" if prefix else ""))


@dataclass
class WriteAccount:
    """The counts by controller and status, and the deviations."""

    counts: Counter[tuple[str, Status]] = field(default_factory=Counter)
    deviations: list[Deviation] = field(default_factory=list)
    invalid: dict[int, str] = field(default_factory=dict)
    """What is wrong with the calls whose objects were omitted, by their places. Each is a gap."""
    lacks_start: bool = False
    """Whether the cluster had objects before the calls, and no snapshot of all namespaces has them."""
    syncs: int = 0
    """How many syncs of the reference were run."""

    def note(self, deviation: Deviation) -> None:
        """Count a write that is not explained. Results get shared, so its confidential values are replaced."""
        self.counts[deviation.controller, deviation.status] += 1
        concealer = Concealer()
        differences = [_conceal(difference, concealer) for difference in deviation.differences]
        self.deviations.append(deviation._replace(differences=tuple(differences)))

    def add(self, other: WriteAccount) -> None:
        """Add the account of other writes."""
        self.counts += other.counts
        self.deviations += other.deviations
        self.syncs += other.syncs


def _conceal(difference: Difference, concealer: Concealer) -> Difference:
    path, *values = difference
    # The `value` of a JSON patch may be for any field, such as `data`.
    is_patched = next((name for name in path if not name.startswith("[")), "") == "value"
    return Difference(path, *(concealer.conceal(value, ("data",) if is_patched else path) for value in values))
