"""Records of leadership from audit logs: who held a Lease when, and who wrote without holding it.

A `Tenure` is one holder's period as leader. Kubernetes has no fencing, so a former leader can still write during its
successor's tenure, and `Unfenced` collects such writes. The rules about leader election fill both, and incident/leases.py draws
them on the timeline.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request

MAX_LISTED_WRITES = 200
"""This many writes of a former leader are kept with their lines. The others are only counted."""
ELECTION_S = 30.0
"""A coordinated Lease that is expired for longer is an outage. An election takes up to 15 s, and its controller may fail over."""


class Line(NamedTuple):
    """A line of a log, and its time."""

    time: float
    place: int


class Vacancy(NamedTuple):
    """A version of a coordinated Lease that was still read long after its expiry. If it is a grant, it names the `elected`."""

    expiry: Line
    read_at: float
    elected: str
    preferred: str


@dataclass(slots=True)
class Tenure:
    """The holder of a Lease from its `first` renewal to its `last`; "" from a release or a grant by the API server on."""

    lease: str
    holder: str
    first: Line
    last: Line
    is_anonymous: bool = False
    """Whether the updates have no bodies. The holder is then their sender's address, which successive processes may share."""
    pauses: Sequence[tuple[Line, Line]] = ()
    """The anonymous renewals between which others are missing."""
    vacancies: tuple[Vacancy, ...] = ()


@dataclass(slots=True)
class Unfenced:
    """The writes that one process has made during the tenure of another one. `writes` has the first ones, in words.

    `identity` is one with which the process has held the Lease itself, if that is known.
    """

    process: str
    lease: str
    holder: str
    identity: str
    count: int = 0
    latest: float = 0.0
    writes: dict[Line, str] = field(default_factory=dict)

    def add(self, request: Request, what: str) -> None:
        """Count a write. It may be in the logs twice."""
        line = Line(request.ended, request.place)
        self.latest = max(self.latest, line.time)
        if all(known.time != line.time for known in self.writes):
            self.count += 1
            if len(self.writes) < MAX_LISTED_WRITES:
                self.writes[line] = what


def phrase_write(verb: str, what: str) -> str:
    """Return a write as a verb phrase, such as "patches pods default/web".

    A generated name is only in the body of the response. Without it, the phrase is like "creates pods in default".
    """
    object_ = what.replace(" ", " in ").removesuffix("/") if what.endswith("/") else what
    return f"{verb}{'es' if verb == 'patch' else 's'} {object_}"
