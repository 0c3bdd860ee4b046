"""Translates a Run with the events `save` and `restore` into steps of `backup`.

The revision of a restored store is that of its next response. Client N and watcher N count as one informer if the client ever
lists all keys. Only revisions are compared: the keys and values of all writes have one name, as `mvcc` is about those.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import groupby
from operator import attrgetter, itemgetter
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.etcd.histories.operations import ALL, NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.order import WRITES, rank
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch
from kubeproof.conformance.validation.events import NOTHING, Event, Header, Named, Wording

KEY = "its keys"
VALUE = "its values"
NEEDS = "record a `save`, a `restore` and a later request, one at a time, without timeouts and leases"
WORDING = Wording(
    values={
        "current_revision": "the store is at revision {value}",
        "compact_revision": "the oldest revision that the store keeps is {value}",
        "position": "{0} knows the revisions up to {value}",
        "record": "it has missed the write at revision {0}",
        "not has_list": "{0} has not listed the keys",
        "not watching": "{0} has no open watch",
        "saw": "revision {1} has a write, whose event is missing",
        "not saw": "revision {1} has no write",
    },
    advice={
        "bump_exceeds_lost": "next: clients that know a lost revision may miss changes without an error; restart them, and in "
        "future restore with `etcdutl snapshot restore --bump-revision 1000000000 --mark-compacted`"
    },
)


class _Undetermined(Exception):
    """The Run does not determine the steps that follow."""


class Backups:
    """The steps of one Run. `stop` says why they end before it does."""

    def __init__(self, recording: Recording, path: str, limits: Limits) -> None:
        self.stop: Gap | None = None
        self._recording = recording
        self._path = path
        self._line = 0
        self._steps: list[Event] = []
        self._revisions = {recording.begin.revision}
        self._current = recording.begin.revision
        self._has_backup = False
        self._busy_until = 0
        """The line of the response to the last request."""
        self._positions: dict[int, int] = {}
        """The last revision that each informer knows."""
        self._open: dict[int, Watch] = {}
        self._compacted = {id(cancellation.response) for cancellation in recording.cancellations}
        informers = {operation.client for operation in recording.operations if _is_list(operation)}
        self.watches = [watch for watch in recording.watches if watch.client in informers and _follows_list(watch)]
        """The watches that are checked."""
        try:
            for line, add_steps in sorted(self._list_moments(), key=itemgetter(0)):
                limits.check()
                self._line = line
                add_steps()
        except _Undetermined as reason:
            why = f"{path}:{self._line}: {reason}, so the rest is not checked; {NEEDS}"
            self.stop = Gap(GapKind.UNREAD, why, place=(path, self._line))

    def make_log(self) -> list[Header | Event]:
        """Return the steps with their header, or nothing without a step."""
        if not self._steps:
            return []
        # Only named integers exist. A bump can be a billion, so each revision has its successor, and no more.
        revisions = sorted(self._revisions | {revision + 1 for revision in self._revisions})
        sorts = {"revision": revisions, "key": [KEY], "value": [VALUE], "watcher": [_name(0)]}
        return [Header(self._path, None, sorts, {"revision_0": self._recording.begin.revision}, wording=WORDING), *self._steps]

    def _list_moments(self) -> Iterator[tuple[int, Callable[[], None]]]:
        """Yield the lines at which something happens. A write happens at its request, as its event may overtake its response."""
        recording = self._recording
        for operation in recording.operations:
            yield operation.call, partial(self._run, operation)
        for line, action in recording.member_events:
            if action in ("save", "restore"):
                yield line, self._save if action == "save" else self._restore
        for watch in self.watches:
            yield recording.received(watch), partial(self._watch, watch)
            for response in watch.responses or ():
                yield recording.received(response), partial(self._receive, watch, response)

    # ---- the store

    def _run(self, operation: Operation) -> None:
        self._require_no_request()
        if operation.end == NEVER:
            raise _Undetermined("this request has no response")
        if operation.request.lease_grant:
            raise _Undetermined("the end of a lease can make a revision that no response shows")
        self._busy_until = operation.end
        if compaction := operation.request.compact:
            # etcd accepts an earlier revision until its first compaction, and removes nothing.
            if compaction.revision > self._recording.begin.revision and not operation.answer.client_error:
                self._add(
                    "compact", f"the store is compacted to revision {compaction.revision}", r=self._note(compaction.revision)
                )
            return
        self._current = self._note(operation.answer.revision)
        if rank(operation) == WRITES:
            self._add("write", f"a write gets revision {self._current}", r=self._current, k=KEY, v=VALUE)
            return
        self._add(None, f"the response has revision {self._current}", {"current_revision": self._current})
        if _is_list(operation) and operation.client not in self._open:
            self._add(
                "list_all", f"client-{operation.client} lists all keys at revision {self._current}", w=_name(operation.client)
            )
            self._positions[operation.client] = self._current

    def _save(self) -> None:
        self._require_no_request()
        self._has_backup = True
        self._add("save", "a backup is taken")

    def _restore(self) -> None:
        self._require_no_request()
        if not self._has_backup:
            raise _Undetermined("no event `save` comes before this restore")
        recording = self._recording
        until = next((line for line, action in recording.member_events if action == "restore" and line > self._line), NEVER)
        # The readers keep no revision of the response to a compaction.
        later = (op for op in recording.operations if self._line < op.call < until and not op.request.compact)
        following = min(later, key=attrgetter("call"), default=None)
        if following is None or following.end == NEVER:
            raise _Undetermined("no response shows the revision of the restored store")
        if any(other is not following and following.call < other.call < following.end for other in recording.operations):
            raise _Undetermined("the first requests to the restored store are concurrent")
        restored = following.answer.revision - (rank(following) == WRITES)
        says = f"the store is restored from a backup, and continues at revision {restored}"
        objection = f"it was at revision {self._current} before, so it must continue at {self._current + 2} or later"
        self._add("restore", says, NOTHING, objection, r=self._note(restored), between=self._current + 1)
        self._current = restored
        self._open.clear()

    def _require_no_request(self) -> None:
        if self._line < self._busy_until:
            raise _Undetermined(f"this is concurrent with the request that returns in line {self._busy_until}")

    # ---- informers

    def _watch(self, watch: Watch) -> None:
        """etcd confirms each watch, so only the response after that shows whether it is accepted."""
        self._require_no_request()
        self._end_stream(watch.client)
        if watch.responses and not watch.responses[0].error:
            name = _name(watch.client)
            self._add("watch_from", f"{name} starts to watch at revision {watch.first}", w=name, r=self._note(watch.first))
            self._open[watch.client] = watch

    def _receive(self, watch: Watch, response: Response) -> None:
        client = watch.client
        if response.error:
            is_open = self._open.get(client) is watch
            start = self._get_position(client) + 1 if is_open else watch.first
            if is_open:
                self._end_stream(client)
            if id(response) in self._compacted and client not in self._open:
                says = f"the watch of {_name(client)} from revision {start} is canceled because of a compaction"
                self._add("refuse_compacted", says, w=_name(client), r=self._note(start))
        elif response.events:
            for revision, _ in groupby(event.revision for event in response.events):
                self._deliver(client, revision, has_events=True)
        elif response.revision != self._get_position(client):
            self._deliver(client, response.revision, has_events=False)

    def _deliver(self, client: int, revision: int, *, has_events: bool) -> None:
        revision = self._note(revision)
        says = f"{_name(client)} receives {'the events' if has_events else 'a progress notification'} of revision {revision}"
        self._add("deliver", says, {"saw": {_name(client): {revision: {KEY: {VALUE: has_events}}}}}, w=_name(client), r=revision)
        self._positions[client] = revision

    def _end_stream(self, client: int) -> None:
        if self._open.pop(client, None):
            self._add("stream_ends", f"the watch of {_name(client)} ends", w=_name(client))

    def _get_position(self, client: int) -> int:
        return self._positions.get(client, self._recording.begin.revision)

    # ---- steps

    def _note(self, revision: int) -> int:
        """Add a revision to those that exist. The first one also stands for all before it."""
        revision = max(revision, self._recording.begin.revision)
        self._revisions.add(revision)
        return revision

    def _add(self, action: str | None, says: str, state: Named = NOTHING, objection: str = "", **args: Any) -> None:
        self._steps.append(Event(self._path, self._line, action, args, state, step=bool(action), says=says, objection=objection))


def _is_list(operation: Operation) -> bool:
    wanted = operation.request.range
    return wanted is not None and wanted.start <= ALL == wanted.end and wanted.revision <= 0


def _follows_list(watch: Watch) -> bool:
    return watch.request.revision > 0 and not watch.request.is_selective


def _name(client: int) -> str:
    return f"watcher-{client}"
