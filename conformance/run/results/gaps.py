"""Defines the Gap: a part of a command's claim that was not read, run or settled.

A gap makes the properties that it could change `unknown` (decision.py). What lies outside the claim, such as a property that a
log of this level cannot show, is no gap.
"""

from collections.abc import Iterable, Sequence
from enum import StrEnum
from typing import NamedTuple

from kubeproof.conformance.run.results.place import Place


class GapKind(StrEnum):
    """Why a part of the work is missing."""

    LIMIT = "limit"
    """A limit of time, memory or size was reached."""
    UNREAD = "unread"
    """A part of the input was not read, or is not modelled."""
    FAILED_WORK = "failed-work"
    """A worker was lost, a fault was not triggered, or a phase had no success."""
    UNSETTLED = "unsettled"
    """Something looks wrong, and the engine can neither confirm nor refute it."""
    UNCHECKED = "unchecked"
    """No property was checked, or not one that the user requires."""
    STOPPED = "stopped"
    """The engine stopped at a finding or at another gap, before it came to these properties."""
    INTERNAL_ERROR = "internal-error"
    """kubeproof has a bug."""


class Limit(StrEnum):
    """Which limit was reached. Users set those of time and memory, with the options that are their values."""

    TIME = "--time-limit"
    MEMORY = "--memory-limit"
    MACHINE = "machine"
    """The memory of the machine or of its container, which no option raises."""
    SIZE = "size"
    """A budget of work: a number of states, steps or the like, which ends at the same point on every machine."""


class Doubt(NamedTuple):
    """One cause of a gap, in the parts that a diagnosis shows."""

    sentence: str
    why: tuple[str, ...] = ()
    fixes: tuple[str, ...] = ()
    place: Place | None = None
    accept: str = ""
    """The entry of `accept` in kubeproof.toml that covers it."""


class Gap(NamedTuple):
    """Something within the claim that was not checked. A result with a gap never holds."""

    kind: GapKind
    reason: str
    """What is missing and what to do about it, for output only."""
    properties: tuple[str, ...] | None = None
    """The properties that it could change. None stands for all that were checked."""
    place: tuple[str, int | None] | None = None
    """The file and line of its cause, at which CI shows it."""
    limit: Limit | None = None
    """The limit that was reached. None stands for any, if the kind is `LIMIT`."""
    doubts: tuple[Doubt, ...] = ()
    """The parts of a reason that is too long for a headline."""
    key: str = ""
    """For a doubt, the key by which `--accepted` can cover it. Without one, no accepted difference removes it."""

    @property
    def depends_on_runner(self) -> bool:
        """Whether another run might not have this gap, since a clock, a lack of memory or a crash may have caused it.

        No acceptance may cover such a gap. A limit counts as a budget of work only if it says so, with `Limit.SIZE`.
        """
        if self.kind is GapKind.LIMIT:
            return self.limit is not Limit.SIZE
        return self.kind in (GapKind.FAILED_WORK, GapKind.INTERNAL_ERROR)


def name_reached_limits(gaps: Iterable[Gap], given: Sequence[Limit] = ()) -> str:
    """Return the options that raise the limits of some gaps. A gap that does not know its limit may have any of those `given`."""
    reached = {limit for gap in gaps if gap.kind is GapKind.LIMIT for limit in ([gap.limit] if gap.limit else given)}
    return " or ".join(limit for limit in (Limit.TIME, Limit.MEMORY) if limit in reached)
