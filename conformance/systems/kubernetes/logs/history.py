"""What properties share: which streams show what, and what has happened to the store."""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, Clocks, seconds_between
from kubeproof.conformance.systems.kubernetes.logs.streams import Span, Stream


class Revision(NamedTuple):
    """A version of an object that recorded watches should show: `missing` are the streams that do not.

    `kept` is the place of another line that shows that the store has this version, or 0. It `is_lost` if etcd shows
    nothing at this version. `lines` counts those that show it.
    """

    at: int
    place: int
    resource: str
    name: str
    missing: tuple[str, ...]
    kept: int
    is_lost: bool
    lines: int

    @property
    def key(self) -> tuple[str, str]:
        return self.resource, self.name


class Tenure(NamedTuple):
    """The holder of a Lease from a time on; "" if it was released."""

    lease: str
    holder: str
    began: str


class History:
    """`at` is the version up to which facts were taken. `tenures` are those of elected leaders, in their order.

    `went_back_at` is the time at which the store had lost its latest versions, if it was restored without new ones.
    """

    def __init__(self) -> None:
        self.clocks = Clocks()
        self.at = 0
        self.tenures: list[Tenure] = []
        self.went_back_at = ""
        self.has_streams = False
        self._names: dict[int, str] = {}
        self._followed: set[str] = set()
        self._spans: dict[str, list[Span]] = defaultdict(list)
        self._lost_at = ""

    def add(self, stream: Stream) -> None:
        """A stream that shows every change of its resource."""
        self.has_streams = True
        self._names[stream.number] = stream.name
        self._spans[stream.resource] += stream.all_spans()

    def follow(self, resource: str) -> None:
        """A stream of this resource is judged while it goes on, so that nothing of what it shows is missing."""
        self._followed.add(resource)

    def is_watched(self, resource: str, begin: int, end: int) -> bool:
        """Whether a stream shows everything between two versions."""
        return resource in self._followed or any(
            span.begin <= begin and end <= span.end for span in self._spans.get(resource, ())
        )

    def streams(self, resource: str, at: int) -> dict[int, str]:
        """The streams that show the change of this version. Versions are given in ascending order."""
        spans = self._spans.get(resource)
        if not spans:
            return {}
        if any(span.end < at for span in spans):
            self._spans[resource] = spans = [span for span in spans if span.end >= at]
        return {span.stream: self._names[span.stream] for span in spans if span.begin < at}

    def go_back(self, time: str) -> None:
        """The store was restored before this time, and gives out versions for a second time."""
        self.went_back_at = min(self.went_back_at or time, time)
        self.clocks.go_back()

    def lose(self, acknowledged: str) -> None:
        """The store has lost a write that was answered at this time."""
        self._lost_at = max(self._lost_at, acknowledged)

    def has_lost_before(self, time: str) -> bool:
        """Whether the latest version of an object may have been lost."""
        return bool(self._lost_at) and (time > self._lost_at or seconds_between(time, self._lost_at) < CLOCKS_DIFFER_S)
