"""Translates what the watches of a history have delivered into steps of `watch`.

The changes are those of the requests (mvcc.py). One member applies them, and sends each response when it is at the revision in
its header. A response with only that revision is the notification of a synced watcher, and any other is read from the history.
No client can tell why its watcher has fallen behind, so the translation lets the stream end and resume there.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from operator import attrgetter
from typing import Any, NamedTuple

from kubeproof.conformance.systems.etcd.histories.operations import COMPACTED, NEVER
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.refusals import find_highest_compaction
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch
from kubeproof.conformance.systems.etcd.translation.mvcc import Transactions
from kubeproof.conformance.systems.etcd.translation.records import Record
from kubeproof.conformance.validation.events import NOTHING, Event, Header, Named, Wording

MEMBER = "etcd"
Change = tuple[int, str]
"""A revision and a key."""
WORDING = Wording(
    values={
        "current_revision": "the store is at revision {value}",
        "compact_revision": "the oldest revision that the store keeps is {value}",
        "min_revision": "{0} has to continue at revision {value}",
        "on_stream": "an earlier response to {0} is still due",
        "not progress_at": "the store was at another revision",
        "carries": "the response must also have the event of key {3} at revision {2}",
        "not carries": "the response must not have an event of key {3} at revision {2}",
    }
)


class _Message(NamedTuple):
    """A response that the member sends at the revision `sent`. Without changes, it is progress or a cancellation."""

    response: Response
    sent: int
    changes: Sequence[Change] = ()
    is_notification: bool = False


class _Compaction(NamedTuple):
    """A compaction, with the revision and the time at which the member applies it."""

    revision: int
    time: int
    compacted: int
    place: tuple[str, int | None] | None = None


@dataclass(slots=True)
class _Watcher:
    """A watch, with the state that the steps so far have given it."""

    name: str
    watch: Watch
    next_revision: int
    messages: list[_Message] = field(default_factory=list)
    is_synced: bool = False


class Watches:
    """The steps of the watches of one history."""

    def __init__(self, recording: Recording, store: Transactions) -> None:
        self.changed_twice: set[int] = set()
        """The revisions that change a watched key twice."""
        self.resumptions = 0
        """How often a watcher has fallen behind."""
        self._recording = recording
        self._store = store
        self._current = store.records.first
        self._steps: list[Event] = []
        self._says = self._objection = ""
        self._places = count(1)
        self._notified: dict[int, int] = {}
        """The place of the responses that each revision has caused."""
        self._changes: defaultdict[int, list[tuple[str, Record]]] = defaultdict(list)
        for key, record in store.records:
            self._changes[record.revision].append((key, record))
        self._compacted = {id(cancellation.response): cancellation.revision for cancellation in recording.cancellations}
        self._compactions = self._list_compactions()
        self._watchers: list[_Watcher] = []
        for number, watch in enumerate(recording.watches, 1):
            watcher = _Watcher(f"watch {number}", watch, max(watch.first, store.records.first))
            watcher.messages = [*self._list_messages(watch)]
            if watcher.messages:
                self._watchers.append(watcher)
        self._place = recording.place(self._watchers[0].messages[0].response) if self._watchers else ("", None)
        for revision, _, add_steps in sorted(self._list_moments(), key=lambda moment: moment[:2]):
            self._apply(revision)
            add_steps()

    def make_log(self) -> list[Header | Event]:
        """Return the steps with their header, or nothing without a watch that has delivered something."""
        if not self._watchers:
            return []
        first = self._store.records.first
        initial = {
            "revision_0": first,
            "place_0": 0,
            "event": [[revision, repr(key)] for revision, changes in self._changes.items() for key, _ in changes],
            "passes": [row for watcher in self._watchers for row in self._list_passing(watcher)],
            "start_revision": {watcher.name: max(watcher.watch.first, first) for watcher in self._watchers},
            "served_by": dict.fromkeys((watcher.name for watcher in self._watchers), MEMBER),
            "min_revision": dict.fromkeys((watcher.name for watcher in self._watchers), first),
        }
        sorts = {"revision": range(first, self._store.current + 2), "key": ["''"]}
        return [Header(self._steps[0].file, None, sorts, initial, wording=WORDING), *self._steps]

    # ---- the order of responses

    def _list_compactions(self) -> list[_Compaction]:
        """Only a sequential client orders compactions and watches. Otherwise one comes last, and only explains cancellations."""
        recording = self._recording
        if recording.is_sequential:
            return [
                _Compaction(revision, time, find_highest_compaction([operation]), recording.place(operation))
                for revision, time, operation, *_ in self._store.compactions
            ]
        last = self._store.current
        highest = last if recording.begin.is_shared else min(last, find_highest_compaction(recording.operations))
        return [_Compaction(last, NEVER - 1, highest)] if highest > self._store.records.first else []

    def _list_messages(self, watch: Watch) -> Iterator[_Message]:
        """Yield the responses up to the last revision that is known."""
        sent = min(watch.created, self._store.current)
        for response in watch.responses or ():
            last = self._find_reached(response)
            if response.error:
                if id(response) in self._compacted or COMPACTED in response.error:
                    if not self._store.stop:
                        yield _Message(response, max(sent, self._find_compaction(response).revision))
                return
            if response.revision > last and self._store.stop:
                return
            if response.is_progress_notify:
                sent = max(sent, min(response.revision, last))
                yield _Message(response, sent)
            for changes in self._split(response):
                revision = changes[-1][0]
                is_notification = sent < changes[0][0] == revision <= last and response.revision in (0, revision)
                sent = max(sent, min(response.revision or revision, last))
                yield _Message(response, sent, changes, is_notification)

    def _find_reached(self, response: Response) -> int:
        """Return the highest revision at which a response can have been sent."""
        recording = self._recording
        if not recording.is_sequential:
            return self._store.current
        position = bisect_left(recording.operations, recording.received(response), key=attrgetter("call"))
        return min(
            self._store.current, recording.operations[position - 1].answer.revision if position else recording.begin.revision
        )

    def _split(self, response: Response) -> Iterator[list[Change]]:
        """Yield the changes in a response. The specification sends a set, so another begins where one repeats or goes back."""
        changes: dict[Change, None] = {}
        newest = 0
        for event in response.events or ():
            change = (max(event.revision, self._store.records.first), event.key)
            if change in changes and self._store.records.is_changed_twice(event.key, event.revision):
                continue
            if change in changes or change[0] < newest:
                yield [*changes]
                changes = {}
            changes[change] = None
            newest = change[0]
        if changes:
            yield [*changes]

    def _find_compaction(self, cancellation: Response) -> _Compaction:
        """Return the last compaction before a watch was canceled."""
        time = self._recording.received(cancellation) if self._recording.is_sequential else NEVER
        return next((each for each in reversed(self._compactions) if each.time < time), _Compaction(0, 0, 0))

    def _list_moments(self) -> Iterator[tuple[int, int, Callable[[], None]]]:
        """Yield what happens while the member is at each revision. A watch comes before the compactions that follow its start."""
        for compaction in self._compactions:
            yield compaction.revision, compaction.time, partial(self._compact, compaction)
        for watcher in self._watchers:
            first = watcher.messages[0]
            created = min(watcher.watch.created or NEVER, first.sent - first.is_notification)
            time = self._recording.received(watcher.watch) if self._recording.is_sequential else 0
            yield created, time, partial(self._create, watcher)
            for position, message in enumerate(watcher.messages):
                if message.response.error:
                    time = max(time, self._find_compaction(message.response).time + 1)
                yield message.sent, time, partial(self._deliver, watcher, position)

    def _list_passing(self, watcher: _Watcher) -> Iterator[tuple[str, int, str]]:
        request = watcher.watch.request
        last = min(self._store.current, max(watcher.watch.last, watcher.messages[-1].sent))
        for revision in range(max(watcher.watch.first, self._store.records.first), last + 1):
            for key, record in self._changes.get(revision, ()):
                if request.wants(key, record.pair):
                    yield watcher.name, revision, repr(key)
                    if self._store.records.is_changed_twice(key, revision):
                        self.changed_twice.add(revision)

    # ---- steps

    def _apply(self, revision: int) -> None:
        while self._current < min(revision, self._store.current):
            self._current += 1
            self._notified[self._current] = place = next(self._places)
            self._steps.append(
                Event(*self._place, "apply", {"m": MEMBER, "r": self._current, "n": self._current + 1, "i": place})
            )

    def _compact(self, compaction: _Compaction) -> None:
        self._place = compaction.place or self._place
        self._says = f"the store is compacted to revision {compaction.compacted}"
        self._objection = ""
        self._add("compact", m=MEMBER, r=compaction.compacted)

    def _create(self, watcher: _Watcher) -> None:
        self._locate(watcher, watcher.messages[0])
        self._open(watcher)
        self._prepare(watcher, 0)

    def _open(self, watcher: _Watcher) -> None:
        self._add("watch_create", w=watcher.name, m=MEMBER)
        watcher.is_synced = self._current < watcher.next_revision

    def _prepare(self, watcher: _Watcher, position: int) -> None:
        """Let a watcher catch up at once, and so before any compaction, if its next response needs a synced one."""
        if position == len(watcher.messages):
            self._add("stream_ends", w=watcher.name)
            return
        message = watcher.messages[position]
        if not watcher.is_synced and (message.is_notification or message.response.is_progress_notify):
            self._locate(watcher, message)
            self._add("sync_nothing", w=watcher.name, n=self._current + 1)
            watcher.is_synced = True

    def _deliver(self, watcher: _Watcher, position: int) -> None:
        message = watcher.messages[position]
        response = message.response
        self._locate(watcher, message)
        name = watcher.name
        if response.error:
            self._fall_behind(watcher)
            named = self._compacted.get(id(response)) if self._recording.is_sequential else None
            self._add("cancel_compacted", {"compact_revision": {MEMBER: named}} if named else NOTHING, w=name)
            return
        if message.changes:
            revision = message.changes[-1][0]
            place = self._notified[revision] if message.is_notification else self._sync(watcher, message)
            carried = {"carries": {name: {place: [(changed, repr(key)) for changed, key in message.changes]}}}
            self._add("receive_events", carried, w=name, i=place, r=revision, n=revision + 1)
        else:
            revision = max(response.revision, self._store.records.first)
            place = next(self._places)
            self._add("send_progress", w=name, i=place)
            self._add("receive_progress", w=name, i=place, r=revision, n=revision + 1)
        watcher.next_revision = max(watcher.next_revision, revision + 1)
        self._prepare(watcher, position + 1)

    def _sync(self, watcher: _Watcher, message: _Message) -> int:
        """Send a response from the history, and return its place."""
        revision = message.changes[-1][0]
        if self._fall_behind(watcher) or watcher.watch.request.omitted:
            self._add("skip_hidden", w=watcher.name, n=message.changes[0][0])
        place = next(self._places)
        self._add("sync", w=watcher.name, r=revision, n=revision + 1, i=place)
        watcher.is_synced = revision == self._current
        return place

    def _fall_behind(self, watcher: _Watcher) -> bool:
        """Resume the stream of a synced watcher, and return whether it was one."""
        if not watcher.is_synced:
            return False
        self.resumptions += 1
        self._add("stream_ends", w=watcher.name)
        self._open(watcher)
        return True

    def _locate(self, watcher: _Watcher, message: _Message) -> None:
        """Attribute the following steps to a response."""
        response = message.response
        self._place = self._recording.place(response)
        if response.error:
            self._says = f"{watcher.name} is canceled because of a compaction"
            self._objection = ""
        elif message.changes:
            first, last = message.changes[0][0], message.changes[-1][0]
            revisions = f"revision {first}" if first == last else f"the revisions {first} to {last}"
            self._says = f"{watcher.name} delivers events of {revisions}"
            self._objection = self._word_skipped(watcher, first)
        else:
            self._says = f"{watcher.name} reports progress up to revision {response.revision}"
            self._objection = self._word_skipped(watcher, response.revision + 1)

    def _word_skipped(self, watcher: _Watcher, end: int) -> str:
        """Return the first event before a revision that a watcher still needs, if there is one."""
        for revision in range(watcher.next_revision, min(end, self._store.current + 1)):
            for key, record in self._changes.get(revision, ()):
                if watcher.watch.request.wants(key, record.pair):
                    return f"it has not delivered the event of key {key!r} at revision {revision}"
        return ""

    def _add(self, action: str, state: Named = NOTHING, **args: Any) -> None:
        self._steps.append(Event(*self._place, action, args, state, says=self._says, objection=self._objection))
