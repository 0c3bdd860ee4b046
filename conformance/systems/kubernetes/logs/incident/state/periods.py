"""The `Period`, of which the state of a control plane consists, and the arithmetic of periods."""

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from enum import StrEnum
from math import inf
from operator import attrgetter, itemgetter
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.incident.state.symptoms import Symptom, read_symptom
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry

Span = tuple[float, float]
get_start = attrgetter("start")

INSTANT_S = 0.0005
"""Less than the precision of etcd's times. The line that ends a period may have the same time as the one that starts it."""
LASTING_S = 10.0
"""A failure that lasts this long is no ordinary retry."""
OVERDUE_S = 10.0
"""A line that a process keeps repeating is overdue after this time."""
LAG_S = 10.0
"""Other processes log the effects of a failure, or of its repair, within this time."""
RENEW_DEADLINE_S = 10.0
"""By default, a leader gives its Lease up when it has failed to renew it for this long."""
COLLECTION_S = 300.0
"""The logs of a cluster are saved one after the other, within this time. So a later line in another log proves no recovery."""
QUIET_S = 40.0
"""A member of etcd that has lost a peer is never silent for longer, since it logs a failed probe at least every 30 s."""


class Subject(StrEnum):
    """What a period is about. A failure of an earlier subject causes failures of later ones."""

    STORES = "stores"
    QUORUM = "quorum"
    ALARM = "alarm"
    API = "api"
    DEPENDENCY = "dependency"
    """A webhook or a KMS plugin, without which the API refuses some requests."""
    ELECTION = "election"
    WITNESS = "witness"
    """A process that fails, and for which no replica stands in."""
    MEMBER = "member"
    API_SERVER = "apiserver"
    CANDIDATE = "candidate"
    CLUSTER = "cluster"
    LEADER = "leader"
    LEASE = "lease"


class Status(StrEnum):
    """The values of periods, other than names."""

    UP = "up"
    SERVING = "serving"
    PRESENT = "present"
    LEADERLESS = "leaderless"
    UNREACHABLE = "unreachable"
    STALLED = "stalled"
    FAILING = "failing"
    CRASHED = "crashed"
    STOPPED = "stopped"
    REMOVED = "removed"
    LOST = "lost"
    SPLIT = "split"
    DOUBTFUL = "doubtful"
    """The logged processes show a failure, but those without a log may work."""


PROCESSES = (Subject.MEMBER, Subject.API_SERVER, Subject.CANDIDATE)
SERVICES = (Subject.QUORUM, Subject.ALARM, Subject.API, Subject.DEPENDENCY, Subject.ELECTION, Subject.WITNESS)
_HEALTHY = (Status.UP, Status.SERVING, Status.PRESENT, Status.REMOVED)


class Period(NamedTuple):
    """Something has one value from `start` to `end`. If it `is_open`, no line ends it, and `end` is the last that shows it."""

    subject: Subject
    name: str
    value: str
    start: float
    end: float
    is_open: bool
    place: tuple[str, int]
    error: str = ""
    """The error that its lines state."""
    cause: str = ""
    """Why it lasts, if the logs show that."""
    symptoms: frozenset[Symptom] = frozenset()
    """How its processes fail at its end."""
    node: str = ""
    """The node that a kubelet has registered. The name of its log may be the same on each."""

    @property
    def span(self) -> Span:
        """The time in which it is in force."""
        return self.start, inf if self.is_open else self.end

    @property
    def duration_s(self) -> float:
        return self.end - self.start

    @property
    def is_failure(self) -> bool:
        return self.subject in (Subject.STORES, *SERVICES, *PROCESSES) and self.value not in _HEALTHY

    def overlaps(self, span: Span) -> bool:
        """Whether it is in force at some time of a span."""
        return self.start <= span[1] and span[0] < self.span[1]

    def show(self, symptom: Symptom) -> Period:
        """Return it with the symptom that has replaced its first one."""
        return self._replace(symptoms=frozenset([symptom]))

    def close(self) -> Period:
        """Return it as ended with the last line that shows it."""
        return self.last_until(self.end)

    def last_until(self, time: float) -> Period:
        """Return it as in force until a time. A period that lasts until infinity is open."""
        if time == inf:
            return self._replace(is_open=True)
        return self._replace(end=max(self.start, time), is_open=False)


def open_period(subject: Subject, name: str, value: str, line: Entry) -> Period:
    """Return the period that a line starts."""
    symptoms = frozenset([read_symptom(line)])
    return Period(subject, name, value, line.time, line.last_time, True, line.place, line.error, symptoms=symptoms)


def unite(spans: Iterable[Span]) -> list[Span]:
    """Return the same times as disjoint spans, in their order."""
    united: list[Span] = []
    for start, end in sorted(spans):
        if united and start <= united[-1][1]:
            united[-1] = united[-1][0], max(end, united[-1][1])
        elif start < end:
            united.append((start, end))
    return united


def complement(spans: Iterable[Span]) -> list[Span]:
    """Return all other times."""
    edges = [-inf, *(edge for span in unite(spans) for edge in span), inf]
    return unite(zip(edges[::2], edges[1::2], strict=True))


def subtract(periods: Iterable[Period], spans: Iterable[Span]) -> Iterator[Period]:
    """Yield the parts of periods that lie outside of some spans. None starts after the last line that shows it."""
    free = complement(spans)
    for period in periods:
        for index in range(bisect_right(free, period.start, key=itemgetter(1)), len(free)):
            start, end = free[index]
            # If replicas crash one after the other, the outage starts with the very last line.
            is_last_crash = start == period.end and period.is_open and period.value == Status.CRASHED
            if start >= period.end and start > period.start and not is_last_crash:
                break
            part = period._replace(start=max(start, period.start))
            if end >= period.span[1]:
                yield part
            else:  # Unlike a state that is logged once, a series of errors does not outlast its lines.
                yield part.last_until(min(end, period.end) if period.value == Status.FAILING else end)


def merge(periods: Iterable[Period], pause_s: float = 0.0) -> list[Period]:
    """Join the periods that overlap, or follow each other within a pause. The first of each series gives its value."""
    merged: list[Period] = []
    for period in sorted(periods, key=get_start):
        if merged and period.start <= merged[-1].span[1] + pause_s:
            first = merged[-1]
            is_open = first.is_open or period.is_open
            symptoms = frozenset(symptom for part in (first, period) if part.is_open == is_open for symptom in part.symptoms)
            end = max(first.end, period.end)
            merged[-1] = first._replace(end=end, is_open=is_open, error=first.error or period.error, symptoms=symptoms)
        else:
            merged.append(period)
    return merged


def find_next(times: list[float], after: float) -> float:
    """Return the first of some sorted times that is later than one, or infinity."""
    index = bisect_right(times, after)
    return times[index] if index < len(times) else inf
