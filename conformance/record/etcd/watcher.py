"""A watcher of a recording, which resumes after its last event whenever its watch ends, as etcd's client does.

One that has a single member waits for it, and so tests how that member catches up after a fault. One that has several moves on to
the next, and so tests whether a watch can be resumed elsewhere. A `WatcherAhead` tests a member that is behind its client, and
a `Visitor` opens one short watch after the other.
"""

import time
from collections.abc import Callable, Sequence
from itertools import cycle
from threading import Event as Flag

from kubeproof.conformance.record.etcd.client import JSON, Failed, Stream
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.members import WATCH_BROKEN, Members
from kubeproof.conformance.record.etcd.workload import Progress, Workload

IDLE_S = 0.2
"""The time between two requests for progress."""
RETRY_S = 0.05


class Watcher:
    """Watches the keys of a workload from their first change on, at the members of its `route` in turn."""

    is_awaited = True
    """Whether its last watch stays open in the trace, so that the checker notices if it has fallen silent."""

    def __init__(self, actor: str, route: Sequence[Endpoint], members: Members, workload: Workload, log: Log) -> None:
        self.route = route
        self.member = route[0]
        """The member of the latest watch."""
        self.reached = max(1, workload.revision)  # Revision 1 is the empty store, which has no event to wait for.
        """The highest revision of an event or of a progress notification."""
        self.next_revision = workload.revision + 1
        self.has_started = False
        """Whether a member has confirmed one of its watches."""
        self._actor = actor
        self._members = members
        self._workload = workload
        self._log = log

    def run(self, stop: Flag) -> None:
        """Watch until `stop` is set."""
        for member in cycle(self.route):
            self._take_turn(member, stop)
            if stop.wait(RETRY_S):
                return

    def _take_turn(self, member: Endpoint, stop: Flag) -> None:
        if member not in self._members.down:
            self._visit(member, stop)

    def _make_request(self) -> JSON:
        return self._workload.keys | {"start_revision": self.next_revision, "prev_kv": True}

    def _should_leave(self, _silent_s: float, has_stayed: bool, /) -> bool:
        return len(self.route) > 1 and (has_stayed or self.member in self._members.down)

    def _visit(self, member: Endpoint, stop: Flag) -> None:
        self.member = member
        with member.client.watch() as stream:
            try:
                self._follow(member, stream, stop)
            except Failed:
                self._members.note(member, WATCH_BROKEN)
            else:
                if self.is_awaited and stop.is_set() and member not in self._members.down:
                    return
        self._log.write("watch_request", self._actor, member=member.name, req={"cancel_request": {}})

    def _follow(self, member: Endpoint, stream: Stream, stop: Flag) -> None:
        """Receive the responses of one watch, until it is time to leave it. Raises Failed."""
        workload = self._workload
        self._send(member, stream, {"create_request": self._make_request()})
        opened = heard = request_due = time.monotonic()
        is_confirmed = False
        while not stop.is_set():
            resp = stream.receive(IDLE_S)
            now = time.monotonic()
            if resp is not None:
                resp = mark_cancellation(resp)
                heard = now
                is_confirmed |= bool(resp.get("created"))
                if is_confirmed or not _is_progress(resp):  # etcd's client drops an earlier notification.
                    with self._log.lock():
                        if self.is_awaited and stop.is_set():  # The others may not get this change any more (`Load.finish`).
                            return
                        self._take(resp)
                if resp.get("canceled"):
                    return
            if (workload.progress is Progress.OFTEN and now >= request_due) or (workload.progress and resp is None):
                self._send(member, stream, {"progress_request": {}})
                request_due = now + IDLE_S
            has_stayed = bool(resp and resp.get("events")) and now - opened > workload.stay_s
            if self._should_leave(now - heard, has_stayed):
                return

    def _take(self, resp: JSON) -> None:
        self._log.write("watch_response", self._actor, resp=resp)
        self.has_started |= bool(resp.get("created"))
        for event in resp.get("events", ()):
            self.next_revision = event["kv"].get("mod_revision", 0) + 1
        self.next_revision = max(self.next_revision, resp.get("compact_revision", 0))
        progress = resp.get("header", {}).get("revision", 0) if _is_progress(resp) else 0
        self.reached = max(self.reached, self.next_revision - 1, progress)

    def _send(self, member: Endpoint, stream: Stream, req: JSON) -> None:
        self._log.write("watch_request", self._actor, member=member.name, req=req)
        stream.send(req)


class WatcherAhead(Watcher):
    """While its member is down, it watches there from the latest change that any client has seen, again and again.

    kube-apiserver lists at one member, and watches at another from the revision of that list. So a member that comes back gets a
    watch from a revision that it has not reached, and requests for its progress. It must neither deliver the older events with
    which it catches up, nor report progress to them, since etcd's client would resume from there.
    """

    def __init__(
        self, actor: str, member: Endpoint, members: Members, workload: Workload, log: Log, get_changed: Callable[[], int]
    ) -> None:
        super().__init__(actor, (member,), members, workload, log)
        self._get_changed = get_changed

    def _take_turn(self, member: Endpoint, stop: Flag) -> None:
        self.next_revision = max(self.next_revision, self._get_changed() + 1)
        self.reached = max(self.reached, self.next_revision - 1)
        self._visit(member, stop)

    def _should_leave(self, silent_s: float, _has_stayed: bool, /) -> bool:
        # A member that has confirmed the watch may be catching up, although it responds to no read yet.
        return self.member in self._members.down and silent_s > self._workload.stay_s


class Visitor(Watcher):
    """Opens each watch that `draw` returns at the next member of its route, and leaves it after `visit_s`."""

    is_awaited = False

    def __init__(
        self,
        actor: str,
        route: Sequence[Endpoint],
        members: Members,
        workload: Workload,
        log: Log,
        draw: Callable[[], JSON | None],
        visit_s: float,
    ) -> None:
        # Such a watch starts behind its member or ahead of it, which is when a notification can be wrong.
        super().__init__(actor, route, members, workload._replace(progress=workload.progress and Progress.OFTEN), log)
        self._draw = draw
        self._visit_s = visit_s
        self._request: JSON = {}
        self._opened = 0.0

    def _take_turn(self, member: Endpoint, stop: Flag) -> None:
        if member not in self._members.down and (request := self._draw()):
            self._request = request
            self._opened = time.monotonic()
            self._visit(member, stop)

    def _make_request(self) -> JSON:
        return self._request

    def _should_leave(self, _silent_s: float, _has_stayed: bool, /) -> bool:
        if self.member in self._members.down:  # The watch is to see how its member catches up.
            self._opened = time.monotonic()
        return time.monotonic() - self._opened > self._visit_s


def mark_cancellation(resp: JSON) -> JSON:
    """Take a compacted revision for a cancellation, as etcd's client does. etcd 3.1 does not set `canceled` then."""
    return resp | {"canceled": True} if resp.get("compact_revision") else resp


def _is_progress(resp: JSON) -> bool:
    return not (resp.get("events") or resp.get("created") or resp.get("canceled"))
