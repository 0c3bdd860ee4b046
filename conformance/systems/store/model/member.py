"""Adapts the reference store (impl/store) to the model checker, as one member that applies a shared log.

The explorer needs pure steps on immutable states. So each step restores a `Server` from the exported state, does one thing
(applies an entry, commits, compacts a batch, reads or crashes), and exports the state again.

The member's copy of the log is durable, like a write-ahead log. The effects of applied entries are only as durable as the
backend, so they are replayed after a crash.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Step
from kubeproof.conformance.systems.store.model import labels
from kubeproof.conformance.systems.store.model.history import Log
from kubeproof.impl.store import Applied, Backend, Committed, Options, Server, ServerState, StoreError, StorePanic
from kubeproof.impl.store.backend import FINISHED_COMPACT, SCHEDULED_COMPACT
from kubeproof.impl.store.compaction import remove_batch
from kubeproof.impl.store.requests import CompactionRequest, RangeRequest, Request

CRASHES = "crashes"

APPLY = Event("apply")
REPLAY = Event("replay")
COMMIT = Event("backend_commit")
REMOVE = Event("compact_remove_batch")
CRASH = Event("crash", costs=CRASHES)
READ = "read"
TELL = Event("tell_revision")
SORT = Event("read_sorted")

NOW_MS = 0
"""No time passes: leases end only by revocation."""
ALL_KEYS = b"\x00"
TO_THE_END = b"\x00"
UNKNOWN_SORT_TARGET = 9


class Fetch(NamedTuple):
    """A member requests its next entry from the log."""

    member: int
    place: int


class Entry(NamedTuple):
    """The next entry of the log."""

    request: Request


class ReadIndex(NamedTuple):
    """A member checks whether it has the complete log, as for a linearizable read."""

    place: int


class Member(NamedTuple):
    """A member. `log` holds the entries that it has, `panic` the message of its panic."""

    server: ServerState
    log: Log = ()
    panic: str = ""

    @property
    def applied(self) -> int:
        """The number of applied entries."""
        return self.server.consistent_index

    @property
    def is_replayed(self) -> bool:
        return self.applied >= len(self.log)


@dataclass(frozen=True, slots=True)
class MemberComponent:
    """The component of the member `number`. `log` is the number of the log's component.

    With `asked`, clients wait for the member's responses; with `crashes` it may crash; with `sorts` clients read with an
    unknown sort target.
    """

    options: Options
    number: int
    log: int
    asked: bool = True
    crashes: bool = True
    sorts: bool = False

    def initial(self) -> Member:
        """Return a member with an empty store."""
        return Member(Server.start(self.options).export(NOW_MS))

    def restore_server(self, state: Member) -> Server:
        """Return a mutable server with this state."""
        return Server.restore(self.options, state.server, NOW_MS)

    def events(self, state: Member) -> Iterator[Event]:
        """Yield the member's events. A panicked member has none: it would panic again."""
        if state.panic:
            return
        yield from (APPLY, REPLAY, COMMIT, REMOVE, TELL)
        if self.crashes:
            yield CRASH
        first = max(state.server.compact_revision, 1)
        yield from (Event(READ, revision) for revision in range(first, state.server.revision + 1))
        if self.sorts:
            yield SORT

    def step(self, state: Member, event: Event) -> Step | None:
        """Apply an event. Returns None if it is disabled."""
        if event == APPLY:
            fetch = Message(self.log, Fetch(self.number, len(state.log)), synchronous=True)
            return Step(state, (fetch,)) if state.is_replayed else None
        if event == REPLAY:
            return None if state.is_replayed else self._apply(state, state.log[state.applied], labels.REPLAYED, asked=False)
        if event == CRASH:
            return self._restart(state)
        if event == COMMIT:
            return self._call_server(state, lambda server: server.backend.commit(), labels.COMMITTED)
        if event == REMOVE:
            return self._call_server(state, lambda server: remove_batch(server.store), labels.REMOVED)
        if event == TELL:
            read_index = Message(self.log, ReadIndex(len(state.log)), synchronous=True)
            return Step(state, (read_index,), (labels.TOLD,)) if state.is_replayed else None
        return self._read(state, self._make_read_request(event))

    def receive(self, state: Member, entry: Entry) -> Step | None:
        """Append the next entry to the member's log, and apply it."""
        return self._apply(state._replace(log=(*state.log, entry.request)), entry.request, labels.APPLIED, asked=self.asked)

    def _apply(self, state: Member, request: Request, label: str, *, asked: bool) -> Step:
        server = self.restore_server(state)
        try:
            applied = server.apply(state.applied + 1, request, NOW_MS, asked)
        except StorePanic as panic:
            return Step(state._replace(panic=str(panic)), labels=(label, labels.PANICKED))
        step_labels = [label]
        if isinstance(applied, Applied) and isinstance(applied.answer, StoreError):
            step_labels.append(labels.REFUSED)
        elif isinstance(request, CompactionRequest):
            step_labels.append(labels.SCHEDULED)
        return Step(state._replace(server=server.export(NOW_MS)), labels=tuple(step_labels))

    def _restart(self, state: Member) -> Step:
        """Restart with the committed data only. A step has at most one sync point, so a crash within it leaves no other state."""
        committed = state.server.committed
        server = Server.start(self.options, Backend(self.options.batch_limit, committed))
        within = (labels.CRASHED_WITHIN_COMPACTION,) if is_compacting(committed) else ()
        return Step(state._replace(server=server.export(NOW_MS)), labels=(labels.CRASHED, *within))

    def _call_server(self, state: Member, call: Callable[[Server], object], label: str) -> Step | None:
        """Apply a call to the server. Returns None if it changes nothing."""
        server = self.restore_server(state)
        call(server)
        after = server.export(NOW_MS)
        return None if after == state.server else Step(state._replace(server=after), labels=(label,))

    def _make_read_request(self, event: Event) -> RangeRequest:
        if event == SORT:
            return RangeRequest(ALL_KEYS, TO_THE_END, sort_target=UNKNOWN_SORT_TARGET)
        assert isinstance(event.argument, int)
        return RangeRequest(ALL_KEYS, TO_THE_END, revision=event.argument)

    def _read(self, state: Member, request: RangeRequest) -> Step:
        server = self.restore_server(state)
        past = 0 < request.revision < state.server.revision
        try:
            server.check(request)
            server.read(request, NOW_MS)
        except StoreError:
            return Step(state, labels=(labels.READ_REFUSED,))
        except StorePanic as panic:
            return Step(state._replace(panic=str(panic)), labels=(labels.PANICKED,))
        return Step(state, labels=(labels.READ_PAST if past else labels.READ,))


def is_compacting(committed: Committed) -> bool:
    """Return whether a compaction is in progress on disk."""
    marks = dict(committed.meta)
    return SCHEDULED_COMPACT in marks and marks.get(FINISHED_COMPACT) != marks[SCHEDULED_COMPACT]
