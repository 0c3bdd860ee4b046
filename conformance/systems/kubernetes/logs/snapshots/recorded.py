"""Searches the facts for the lists of `kubeproof record` and the span of the audit logs."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain

from msgspec.structs import replace

from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import (
    LIST,
    NO_STREAM,
    PARTIAL,
    REDUCED,
    Listing,
    Request,
    Sighting,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Context


@dataclass(slots=True)
class Span:
    """The times and the revisions that the audit logs cover. `first` is the first write that has started within them."""

    since: float
    until: float
    first: Request | None = None
    last_revision: int = 0
    has_earlier_watch: bool = False
    """Whether a recorded watch has a list or a change from before `first`."""


@dataclass(slots=True)
class RecordedList:
    """A list with the fields of a Snapshot (reading.py)."""

    listing: Listing
    scope: str | None
    items: list[Sighting] = field(default_factory=list)


class Recorded:
    """The snapshots of a check: unread `dumps`, and for each resource and scope the list nearest to the start of the logs."""

    def __init__(self, context: Context, dumps: Sequence[Recording]) -> None:
        self.dumps = dumps
        self.exchanges = context.exchanges
        self._renewals = context.renewals
        self._clocks = context.clocks
        self.audited = context.audited
        self._processes = context.processes
        self._streams = context.streams
        self.span = Span(0, 0)
        self._lists: dict[tuple[str, str | None], RecordedList] = {}
        self._items: dict[tuple[str, str, int], Sighting] = {}

    def observe(self, facts: Iterable[Sighting | Listing]) -> None:
        """Take all facts, which are in the order of their revisions."""
        self.span = Span(*self._clocks.find_common_time())
        # A renewal that is logged without bodies still names the version that it replaces.
        self.span.last_revision = max((each.request.expected for each in chain.from_iterable(self._renewals.peek())), default=0)
        for fact in facts:
            if fact.stream != NO_STREAM:
                self._take_watched(fact)
            if fact.request is not None and fact.request.sender:
                self._take_audited(fact.request)
            elif isinstance(fact, Listing):
                self._take_listing(fact)
            elif fact.source == LIST and fact.content and fact.form != PARTIAL and fact.resource in KINDS:
                self._items[fact.resource, fact.name, fact.at] = fact
        self.span.first = self.span.first or self._find_first_renewal()

    def _find_first_renewal(self) -> Request | None:
        """Return the first renewal within the logs, with the version that the next one names."""
        previous: dict[str, Request] = {}
        for renewal in chain.from_iterable(self._renewals.peek()):
            request = renewal.request
            earlier = previous.get(renewal.name)
            if earlier and earlier.began >= self.span.since and 0 < earlier.expected < request.expected:
                return replace(earlier, at=request.expected)
            previous[renewal.name] = request
        return None

    def collect_lists(self) -> Iterator[RecordedList]:
        """Yield the lists of which the content of every item was recorded."""
        for recorded in self._lists.values():
            names = [(recorded.listing.resource, *item) for item in recorded.listing.items or ()]
            if all(name in self._items for name in names):
                recorded.items = [self._items[name] for name in names]
                yield recorded

    def may_show_author(self) -> bool:
        """Whether the logs have a client that may have taken a snapshot. If not, they may omit its edits as well.

        A provider's policy logs the writes of all clients, even where its export has no reads.
        """
        if self.audited.has_all_kinds and not self.audited.has_reads:
            return True
        return bool(self.audited.client_lists) or any(actor.is_administrator for actor in self._processes.list_senders())

    def _take_watched(self, fact: Sighting | Listing) -> None:
        is_item = isinstance(fact, Sighting) and fact.source == LIST  # Its version may be far older than its list.
        if self.span.first is None and not is_item:
            self.span.has_earlier_watch = True
        if isinstance(fact, Sighting) and fact.content and fact.form not in (PARTIAL, REDUCED):
            self.audited.has_full_recording = True

    def _take_audited(self, request: Request) -> None:
        span = self.span
        span.last_revision = max(span.last_revision, request.at)
        if not request.is_new or request.began < span.since:
            return
        span.first = span.first or request

    def _take_listing(self, listing: Listing) -> None:
        if listing.items is None or listing.page or listing.resource not in KINDS:
            return
        scope: str | None = listing.scope.namespace
        if listing.scope.labels or listing.scope.fields:
            scope = None
        elif listing.stream != NO_STREAM:
            stream = self._streams.opened[listing.stream]
            scope = stream.namespace if stream.shows_all else None
        kept = self._lists.get((listing.resource, scope))
        # The first list within the logs proves the most: a later one lacks the earlier states of what has changed.
        if kept is None or self.span.first is None or kept.listing.at + 1 < self.span.first.at:
            self._lists[listing.resource, scope] = RecordedList(listing, scope)
