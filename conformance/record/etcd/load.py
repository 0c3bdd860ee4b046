"""The concurrent clients and watchers of `record etcd` and `conform store`, for an etcd that we start and for a given store.

Each client sends its requests to all members in turn, and avoids those that are down (members.py). Such a member gets only one
read at a time, which is recorded if it gets a response. So the trace has the very first response after a restart, and a read that
has waited while the member was paused: the two that are most likely to be stale.

The threads only record. The main thread injects the faults, and gets the signals.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property, partial
from itertools import count
from math import inf
from threading import Event as Flag
from typing import Any, NamedTuple

from kubeproof.conformance.record.etcd.client import JSON, PERMISSION_DENIED, Failed
from kubeproof.conformance.record.etcd.congestion import CongestedWatcher
from kubeproof.conformance.record.etcd.edges import Edges, Revisions
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.members import Members
from kubeproof.conformance.record.etcd.threads import Task, Tasks
from kubeproof.conformance.record.etcd.watcher import RETRY_S, Visitor, Watcher, WatcherAhead
from kubeproof.conformance.record.etcd.workload import ALL_KEYS, Requests, Workload
from kubeproof.conformance.run.process.interruption import defer_signals

CLIENT_TIMEOUT_S = 2.0
"""How long a client waits for a response."""
CATCH_UP_S = 10.0
"""How long a watch may deliver nothing while it is behind. The checker reports one that is 5 s late."""
PACE_S = 0.05
"""Clients that wait for faults send one request in this time, which keeps the trace small. They all send at the same instant."""
VISIT_S = 0.5
"""How long a watch at an edge of the history stays open."""
CHORE_S = 0.25
"""The pause between two calls of a chore."""
POLL_S = 0.02
INTERRUPTED_S = 30.0
"""How long the threads get to end after an interruption, which may have left a lock of gRPC held. Each request ends sooner."""


class Recovery(NamedTuple):
    """The members that have not come back, and those at which a watch has fallen silent."""

    down: Sequence[Endpoint]
    silent: Sequence[Endpoint]

    def explain(self) -> str:
        """Return what has not recovered, or "" if all has."""
        down = [f"{member.url} does not respond" for member in self.down]
        return "; ".join([*down, *(f"a watch at {member.url} has fallen silent" for member in self.silent)])


class Load:
    """The threads of one recording, which end with the block. `supervise` is called while the main thread waits."""

    def __init__(
        self, endpoints: Sequence[Endpoint], workload: Workload, log: Log, supervise: Callable[[], object] = lambda: None
    ) -> None:
        self.members = Members(endpoints)
        self.log = log
        self.awaits_faults = False
        """While this is true, the clients are slow, and go on beyond their number of requests."""
        self.workload = workload
        self._revisions = Revisions(first=workload.revision + 1, latest=max(1, workload.revision))
        self._edges = Edges(workload.keys, workload.hot_keys, self._revisions, workload.seed)
        self._held: frozenset[str] = frozenset()
        """The methods that the clients do not call now."""
        self._sending: dict[str, str] = {}
        """The method that each client is calling, or is about to."""
        self._is_hurried = False
        self._values = map("aimed-{}".format, count())
        self._supervise = supervise
        self._stop = Flag()
        self._watch_stops: list[Flag] = []
        self._tasks = Tasks()
        self._clients: list[Task] = []
        self._watchers: list[Watcher] = []
        self._actors = map("client-{}".format, count())
        self._watcher_names = map("watcher-{}".format, count())
        self._unread: set[Endpoint] = set()
        """The members at which the main thread awaits a read."""
        self._changed = 0
        """The revision of a recent change, which all watchers must reach."""

    def __enter__(self) -> Load:
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        with defer_signals():  # No write may be in flight when the keys are deleted.
            self.stop()
            self._tasks.join(INTERRUPTED_S if isinstance(error, KeyboardInterrupt) else None)
        if error is None:
            self._tasks.raise_errors()

    def stop(self) -> None:
        """Tell all threads to send nothing more."""
        with defer_signals():  # A flag has a lock, too (threads.py).
            for flag in (self._stop, *self._watch_stops):
                flag.set()

    def start_clients(self, clients: int, operations: int) -> None:
        """Start clients that send so many requests in all."""
        for number in range(clients):
            requests = self.workload.make_requests(number)
            share = len(range(number, operations, clients))
            self._clients.append(self._start(self._run_client, next(self._actors), requests, share))
        for member in self.members.all:
            self._start(self._run_reader, next(self._actors), member)

    def start_watchers(self) -> None:
        """Start a watcher at each member, and one that moves between them. Each starts with the first change of the recording."""
        members = self.members.all
        routes = [(member,) for member in members]
        for route in [*routes, members] if len(members) > 1 else routes:
            self._start_watcher(Watcher(next(self._watcher_names), route, self.members, self.workload, self.log))

    def start_watchers_ahead(self) -> None:
        """Start a watcher at each member that gets ahead of it while it is down. A single member is never behind."""
        if len(self.members.all) > 1:
            for member in self.members.all:
                name = next(self._watcher_names)
                self._start_watcher(WatcherAhead(name, member, self.members, self.workload, self.log, lambda: self._changed))

    def start_watchers_at_edges(self, *, is_etcd: bool = True) -> None:
        """Start watchers from the last compaction, from the future, from the past, and on a congested stream."""
        draw_in_past = self._edges.draw_varied if is_etcd else self._edges.draw_recent
        for draw in (self._edges.draw_at_compaction, self._edges.draw_in_future, draw_in_past):
            self._start_visitor(self.members.all, draw, VISIT_S, self._stop)
        congested = CongestedWatcher(self._watcher_names, self.members, self.workload, self.log, self._revisions, is_etcd=is_etcd)
        self._start(congested.run, self._stop)

    @contextmanager
    def watch(self, members: Sequence[Endpoint], starts: Sequence[int]) -> Iterator[list[Visitor]]:
        """Have a watch from each revision at each member during the block. The revision 0 means from now on."""
        stop = Flag()
        self._watch_stops.append(stop)  # An interruption may skip the end of the block.
        try:
            draws = [partial(self._edges.start_at, start) for start in starts]
            yield [self._start_visitor([member], draw, inf, stop) for draw in draws for member in members]
        finally:
            with defer_signals():
                stop.set()

    @contextmanager
    def hold(self, methods: frozenset[str]) -> Iterator[None]:
        """Let the clients' calls of these methods end, and have them make no others during the block."""
        before = self._held
        self._held = before | methods
        try:
            self.wait(lambda: methods.isdisjoint(self._sending.copy().values()), CATCH_UP_S)
            yield
        finally:
            self._held = before

    @contextmanager
    def hurry(self) -> Iterator[None]:
        """Have the clients send at full speed during the block, until a member is down."""
        self._is_hurried = True
        try:
            self.sleep(PACE_S)
            yield
        finally:
            self._is_hurried = False

    @property
    def latest(self) -> int:
        """The highest revision that a client has got."""
        return self._revisions.latest

    def make_unique_value(self) -> str:
        """Return a value that no other request writes."""
        return next(self._values)

    def send(self, member: Endpoint, op: str, req: JSON) -> JSON:
        """Send and record a request of the main thread. Returns the response, which is empty if the request has failed."""
        resp: JSON = self._exchange(self._own_actor, member, op, req).get("resp", {})
        return resp

    @cached_property
    def _own_actor(self) -> str:
        return next(self._actors)

    def start_chore(self, chore: Callable[[Endpoint], object]) -> None:
        """Call a function again and again, each time with a member that is up. Its requests are not recorded."""
        self._start(self._run_chore, chore)

    def is_done(self) -> bool:
        """Whether the clients have sent all their requests."""
        return all(client.is_done for client in self._clients)

    def wait(self, is_done: Callable[[], object], seconds: float = inf) -> bool:
        """Wait for a condition, and return whether it came true. Raises the error of a thread, or of `supervise`."""
        deadline_s = self.members.waited_s + seconds
        while True:
            self._supervise()
            has_happened = bool(is_done())
            self._tasks.raise_errors()
            if has_happened or self.members.waited_s >= deadline_s:
                return has_happened
            time.sleep(POLL_S)
            self.members.waited_s += POLL_S

    def sleep(self, seconds: float) -> None:
        """Let the threads work."""
        self.wait(lambda: False, seconds)

    def finish(self, limit_s: float) -> Recovery:
        """Let the clients send their remaining requests, unless all members are down for `limit_s`. Then `recover`, and stop.

        The store can still change by itself: a lease expires, or a write with an unknown outcome is applied. So the recording
        ends at a moment when all watchers have the same changes, and they record nothing after it. A store that never stops
        changing may have no such moment, so the search for it also ends after `limit_s`.
        """
        self.awaits_faults = False
        while not self.is_done() and self.wait(self.members.list_up, limit_s):
            self.wait(lambda: self.is_done() or not self.members.list_up())
        recovery = self.recover(limit_s)
        deadline_s = self.members.waited_s + limit_s
        while True:
            with self.log.lock():
                is_late = self.members.waited_s >= deadline_s
                if recovery.explain() or is_late or not self._list_behind(self._find_last_change()):
                    self.stop()
                    return recovery
            recovery = self.recover(limit_s)

    def recover(self, limit_s: float) -> Recovery:
        """Read all keys at each member as soon as it responds, and wait until the watchers have all changes up to then."""
        down = self.read_at(self.members.all, limit_s)
        silent = self._wait_for_watchers()
        if silent:  # The time of these reads shows the checker for how long the watch was awaited.
            self.read_at(self.members.all, CLIENT_TIMEOUT_S)
        return Recovery(down, silent)

    def read_at(self, members: Sequence[Endpoint], limit_s: float) -> list[Endpoint]:
        """Read all keys at each of the members as soon as it responds. Returns those that have not responded in time."""
        self._unread.update(members)
        self.wait(lambda: not self._unread, limit_s)
        return [member for member in self.members.all if member in self._unread]

    def _wait_for_watchers(self) -> list[Endpoint]:
        last = self._find_last_change()

        def has_advanced() -> bool:
            return self._list_behind(last) != behind

        behind = self._list_behind(last)
        while behind and self.wait(has_advanced, CATCH_UP_S):
            behind = self._list_behind(last)
        return [member for member in self.members.all if any(watcher.member == member for watcher in behind)]

    def _find_last_change(self) -> int:
        """Return the revision of the latest change that a client or a watcher knows of."""
        # A read does not reveal a key that was deleted with its lease. But if all keys are watched, each revision is a change.
        changed = self.latest if self.workload.keys == ALL_KEYS else self._changed
        return max([changed, *(watcher.next_revision - 1 for watcher in self._watchers)])

    def _list_behind(self, revision: int) -> dict[Watcher, int]:
        """Return the watchers that have a member and have not reached a revision, each with the one that it has reached."""
        awaited = (watcher for watcher in self._watchers if not self.members.down.issuperset(watcher.route))
        return {watcher: watcher.reached for watcher in awaited if watcher.reached < revision}

    def _start_watcher(self, watcher: Watcher) -> None:
        self._watchers.append(watcher)
        self._start(watcher.run, self._stop)

    def _start_visitor(self, route: Sequence[Endpoint], draw: Callable[[], JSON | None], visit_s: float, stop: Flag) -> Visitor:
        visitor = Visitor(next(self._watcher_names), route, self.members, self.workload, self.log, draw, visit_s)
        self._start(visitor.run, stop)
        return visitor

    def _start(self, work: Callable[..., None], *arguments: Any) -> Task:
        return self._tasks.start(partial(work, *arguments))

    def _run_client(self, actor: str, requests: Requests, remaining: int) -> None:
        """Send one request at a time. Raises Failed if the user may not."""
        while (remaining > 0 or self.awaits_faults) and not self._stop.is_set():
            member = self.members.choose()
            if member is None:
                self._stop.wait(RETRY_S)
                continue
            op, req = requests.generate_request()
            self._sending[actor] = op  # This comes first, so that `hold` either waits for the request or prevents it.
            try:
                if op in self._held:
                    continue
                outcome = self._exchange(actor, member, op, req)
            finally:
                del self._sending[actor]
            remaining -= 1
            if "resp" in outcome:
                requests.learn(outcome["resp"])
            elif outcome.get("err", {}).get("code") == PERMISSION_DENIED:
                raise Failed(PERMISSION_DENIED, outcome["err"]["msg"])
            if self._is_paced():
                self._stop.wait(PACE_S - time.monotonic() % PACE_S)

    def _is_paced(self) -> bool:
        if self._is_hurried and not self.members.down:
            return False
        return self.awaits_faults or bool(self._held)

    def _exchange(self, actor: str, member: Endpoint, op: str, req: JSON) -> JSON:
        self.log.write("invoke", actor, member=member.name, op=op, req=req)
        outcome = self.members.ask(member, op, req)
        self.log.write("return", actor, **outcome)
        if "resp" in outcome:
            self._note_changes(outcome["resp"])
            if op == "Compact":
                self._revisions.compacted = max(self._revisions.compacted, req["revision"])
        return outcome

    def _run_chore(self, chore: Callable[[Endpoint], object]) -> None:
        while not self._stop.wait(CHORE_S):
            if member := self.members.choose():
                chore(member)

    def _run_reader(self, actor: str, member: Endpoint) -> None:
        """Read from a member while it is down or unread. A read without a response says nothing, and is dropped."""
        req = self.workload.keys
        while not self._stop.wait(RETRY_S):
            if member not in self.members.down and member not in self._unread:
                continue
            call = self.log.reserve("invoke", actor, member=member.name, op="Range", req=req)
            outcome: JSON = {}
            try:
                outcome = self.members.ask(member, "Range", req)
            finally:
                self.log.settle(call, is_kept="resp" in outcome)
            if "resp" in outcome:
                self.log.write("return", actor, **outcome)
                self._note_changes(outcome["resp"])
                self.members.down.discard(member)
                self._unread.discard(member)

    def _note_changes(self, resp: JSON) -> None:
        """The header of any other response than that of a write may have the revision of a key that nobody watches."""
        self._revisions.latest = max(self._revisions.latest, resp.get("header", {}).get("revision", 0))
        revisions = [kv.get("mod_revision", 0) for kv in resp.get("kvs", ())]
        if resp.get("succeeded") or resp.get("deleted"):
            revisions.append(resp.get("header", {}).get("revision", 0))
        self._changed = max([self._changed, *revisions])
