"""All versions that a run has stored so far, which is the whole state of a design, with an index for each field."""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass
from itertools import chain
from math import inf

from kubeproof.conformance.designs.checker.run import (
    Period,
    RealVersion,
    RealWrite,
    Truth,
    Unknown,
    compare,
    conjoin,
    negate,
)
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.decisions import Step
from kubeproof.models.typed_store.terms import Field, ValueType

Tolerance = Callable[[Unknown], bool]
"""Tells whether a search may assume the best of something unknown."""


def tolerate_nothing(_unknown: Unknown) -> bool:
    """Ask for a certain match."""
    return False


def tolerate_external(unknown: Unknown) -> bool:
    """Ask for a match that is certain as far as the cluster is concerned."""
    return unknown.is_external


def tolerate_all(_unknown: Unknown) -> bool:
    """Ask for a match that nothing in the input rules out."""
    return True


@dataclass(slots=True)
class Span:
    """The times at which a version was the latest of its object. After `sure_until`, an unknown one may have replaced it."""

    since: int
    until: float = inf
    sure_until: float = inf
    doubt: Unknown | None = None

    def contains(self, time: int) -> Truth:
        """Return whether the version was the latest at a time."""
        if not self.since <= time < self.until:
            return False
        return self.doubt if self.doubt and time >= self.sure_until else True


class Past:
    """`now` counts the versions. One that changes no field of its kind only extends the span of the one before."""

    def __init__(self) -> None:
        self.now = 0
        self.versions: defaultdict[Kind, list[RealVersion]] = defaultdict(list)
        self.values: defaultdict[ValueType, dict[Hashable, None]] = defaultdict(dict)
        """The values of each type that occur in them, or as keys in requests."""
        self.doubts: dict[Kind, Unknown] = {}
        """For each kind of which something is unknown, the first such thing."""
        self.own_writes: dict[RealVersion, tuple[RealWrite, Truth]] = {}
        """By the version that it has made, each write that is or may be the operator's, with which of the two it is."""
        self.continued: set[tuple[Step, RealVersion]] = set()
        """The steps that have certainly followed the previous write of their decision, each with the version that it has made."""
        self.namespaces: defaultdict[Kind, set[str]] = defaultdict(set)
        """The real namespaces of the kinds that are not declared as `namespaced`."""
        self._periods: dict[float, Period] = {inf: Period(inf, inf)}
        self._labels: defaultdict[tuple[Kind, str], list[dict[str, str]]] = defaultdict(list)
        self._spans: dict[RealVersion, Span] = {}
        self._latest: defaultdict[Kind, dict[str, list[RealVersion]]] = defaultdict(dict)
        """By key, the versions that may be the latest."""
        self._by_value: defaultdict[tuple[Field, Hashable], list[RealVersion]] = defaultdict(list)
        self._by_unknown: defaultdict[Field, dict[Unknown, list[RealVersion]]] = defaultdict(dict)

    def copy(self) -> Past:
        """Return a past with the same versions, to which others can be added."""
        other = Past()
        other.now = self.now
        other.doubts = dict(self.doubts)
        other.own_writes = dict(self.own_writes)
        other.continued = set(self.continued)
        other._periods = dict(self._periods)
        # A repetition shares the span of the version before it.
        spans = {span.since: Span(span.since, span.until, span.sure_until, span.doubt) for span in self._spans.values()}
        other._spans = {version: spans[span.since] for version, span in self._spans.items()}
        for name in "versions", "values", "namespaces", "_labels", "_by_value":
            getattr(other, name).update({key: part.copy() for key, part in getattr(self, name).items()})
        for name in "_latest", "_by_unknown":
            for key, lists in getattr(self, name).items():
                getattr(other, name)[key] = {inner: versions.copy() for inner, versions in lists.items()}
        return other

    def add(self, version: RealVersion, period: Period | None = None) -> None:
        """Add the next version, which was stored within a period, if that is known."""
        if version.labels is not None and dict(version.labels) not in self.get_labels(version)[-1:]:
            self._labels[version.kind, version.key].append(dict(version.labels))
        latest = self._latest[version.kind].setdefault(version.key, [])
        if latest and _is_repetition(latest[-1], version):
            self._spans[version] = self._spans[latest[-1]]
            return
        self.now += 1
        if period:
            self._periods[self.now] = period
        if version.doubt:
            self._doubt_latest(version, version.doubt)
        else:
            # A removal that only its time has placed may follow the creation of a successor.
            others = [each for each in latest if version.is_absent and _is_other_object(each, version)]
            for replaced in latest:
                if replaced not in others:
                    self._spans[replaced].until = self.now
            latest[:] = others
        latest.append(version)
        self._spans[version] = Span(self.now)
        self._index(version)

    def _doubt_latest(self, version: RealVersion, doubt: Unknown) -> None:
        of_kind = self._latest[version.kind]
        for key in [version.key] if version.key else of_kind:
            for latest in of_kind[key]:
                span = self._spans[latest]
                span.sure_until = min(span.sure_until, self.now)
                span.doubt = doubt

    def _index(self, version: RealVersion) -> None:
        self.versions[version.kind].append(version)
        if version.doubt:
            self.doubts.setdefault(version.kind, version.doubt)
        elif version.namespace and "namespace" not in version.kind.fields:
            self.namespaces[version.kind].add(version.namespace)
        if isinstance(version.is_present, Unknown):
            self.doubts.setdefault(version.kind, version.is_present)
        for field in version.kind.fields.values():
            value = version.values[field.name]
            if isinstance(value, Unknown):
                self._by_unknown[field].setdefault(value, []).append(version)
                self.doubts.setdefault(version.kind, value)
            elif field.key_type is None:
                self._by_value[field, value].append(version)
                self.values[field.type][value] = None
            else:
                self.values[field.key_type].update(dict.fromkeys(value))
                self.values[field.type].update(dict.fromkeys(value.values()))

    def look_up(self, field: Field, value: Hashable, tolerates: Tolerance) -> list[list[RealVersion]]:
        """Return the versions whose field has a value, and then those in which it may have it."""
        unknown = [versions for cause, versions in self._by_unknown[field].items() if tolerates(cause)]
        return [self._by_value.get((field, value), []), *unknown]

    def get_span(self, version: RealVersion) -> Span:
        """Return when a version was the latest. One that was never added is the guess of what a write replaces."""
        return self._spans.get(version) or Span(0)

    def get_period(self, time: float) -> Period:
        """Return when the version was stored with which a span starts or ends."""
        return self._periods.get(time, Period())

    def measure_age(self, time: int, request: Period) -> float:
        """Return for how long at least the version of a time had been stored when a request began."""
        ends = (self._periods[each].ended for each in range(time, self.now + 1) if each in self._periods)
        return max(request.began - next(ends, inf), 0.0)

    def get_labels(self, version: RealVersion) -> list[dict[str, str]]:
        """Return all the sets of labels that were stored under the name of a version. Their change may start no new span."""
        return self._labels.get((version.kind, version.key), [])

    def has(self, version: RealVersion, *, may_be_past: bool) -> Truth:
        """Return whether a version is in the range of a property: that the API server has it, or that it ever had."""
        if may_be_past:
            return version.has_existed
        is_latest = self.get_span(version).contains(self.now)
        return is_latest and conjoin([is_latest, version.has_existed, version.is_present])

    def has_had_name(self, version: RealVersion) -> bool:
        """Return whether an object of the same kind has certainly had the name of a version."""
        return any(not each.doubt for each in self._latest[version.kind].get(version.key, ()))

    def misnames_owner(self, version: RealVersion) -> bool:
        """Return whether the reference to the owner has a wrong name. The garbage collector then takes the owner for deleted."""
        uid = version.values.get("owner")
        if version.kind.owner is None or not isinstance(uid, str) or not version.owners:
            return False
        owner = next((each for each in self._by_value.get((version.kind.owner.fields["uid"], uid), ()) if not each.doubt), None)
        return owner is not None and (uid, owner.key.partition("/")[2]) not in version.owners

    def list_removals(self, version: RealVersion) -> Iterator[tuple[RealVersion, Truth]]:
        """Yield the versions with which the object of a version has left the store, or may have."""
        uid = version.values["uid"]
        if isinstance(uid, Unknown):
            yield version, uid
            return
        for other in chain.from_iterable(self.look_up(version.kind.fields["uid"], uid, tolerate_all)):
            if truth := conjoin([other.is_removed, other.has_existed, compare(other.values["uid"], uid)]):
                yield other, truth

    def is_stored(self, version: RealVersion, time: int) -> Truth:
        """Return whether the store of the design had a version at a time."""
        is_latest = self.get_span(version).contains(time)
        return is_latest and conjoin([is_latest, version.has_existed, negate(version.is_removed)])


def _is_repetition(latest: RealVersion, version: RealVersion) -> bool:
    is_alike = latest.doubt is version.doubt and latest.is_present == version.is_present
    return is_alike and bool(version.key) and latest.values == version.values


def _is_other_object(latest: RealVersion, version: RealVersion) -> bool:
    return not latest.doubt and not latest.is_absent and latest.values["uid"] != version.values["uid"]
