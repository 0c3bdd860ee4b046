"""Compares the responses on a watch stream of a real etcd, recorded or live, with those of the reference store.

After each step of the recorder, the reference's responses are queued for each watch, and the real ones must match the heads of
the queues. Watches are asynchronous, so what etcd leaves open is tolerated:

- the order between watches, and whether a response arrives a step later
- the number of progress notifications
- how the events of a watcher that catches up are divided into responses, and whether it has caught up when progress is
  requested
"""

from collections import deque
from typing import NamedTuple

from kubeproof.conformance.systems.store.recorded_responses.difference import (
    NOTHING,
    Difference,
    find_first_difference,
    format_value,
)
from kubeproof.impl.store import Server
from kubeproof.impl.store.records import Event
from kubeproof.impl.store.requests import INVALID_WATCH_ID, ResponseHeader, WatchCancelRequest, WatchRequest, WatchResponse
from kubeproof.impl.store.watch_group import Group, Watcher

STREAM = 0
_NO_HEADER = ResponseHeader()


class Step(NamedTuple):
    """A step of the recording: its number, its line, and its name in messages."""

    number: int
    line: int
    where: str


class Mismatch(NamedTuple):
    """A difference from the reference, and its step."""

    step: Step
    difference: Difference


class Awaited(NamedTuple):
    """A response of the reference that must arrive in its step or the next one.

    `catching_up`: its watch, or one whose progress it reports, was behind in this step or the one before.
    """

    step: Step
    response: WatchResponse
    catching_up: bool


class WatchedStream:
    """A client's stream on the reference. In each step call `send` (if it has a request), `start_step`, `take` and `end_step`."""

    def __init__(self, server: Server) -> None:
        self._server = server
        self._hub = server.watches
        self._hub.open_stream(STREAM)
        self._awaited: dict[int, deque[Awaited]] = {}
        self._behind: dict[int, int] = {}
        self._canceled: Watcher | None = None
        self._revisions = deque([server.store.revision] * 2, maxlen=2)
        """The revisions before this step and before the previous one, whose responses may still arrive."""

    def send(self, request: WatchRequest | None) -> None:
        """Send the request of a step on the stream, if it has one."""
        if isinstance(request, WatchCancelRequest):
            self._canceled = self._hub.streams[STREAM].watchers.get(request.watch_id)
        if request is not None:
            self._hub.request(STREAM, request)

    def compare(self, step: Step, got: tuple[WatchResponse, ...], is_last: bool) -> Mismatch | None:
        """Compare the responses after a step with those of the reference until then."""
        self.start_step(step)
        for index, response in enumerate(got):
            mismatch = self.take(step, response, f"got[{index}]")
            if mismatch is not None:
                return mismatch
        self.end_step()
        # The responses to this step may still arrive in the next one, if there is any.
        return self.find_missing(step.number + 1 if is_last else step.number)

    def start_step(self, step: Step) -> None:
        """Queue the reference's responses to a step, which are awaited from now on."""
        for id_, watcher in self._hub.streams[STREAM].watchers.items():
            if watcher.group == Group.UNSYNCED:
                self._behind[id_] = step.number
        behind = self._find_lagging_watches(step.number)
        for response in self._hub.settle()[STREAM]:
            catching_up = bool(behind) if _is_progress(response) else bool(response.events) and response.watch_id in behind
            self._awaited.setdefault(response.watch_id, deque()).append(Awaited(step, response, catching_up))

    def is_catching_up(self, number: int) -> bool:
        """Return whether a watch may still lag in the step with this number, because it did in that step or the one before."""
        return bool(self._find_lagging_watches(number))

    def _find_lagging_watches(self, number: int) -> set[int]:
        return {id_ for id_, lagged_at in self._behind.items() if number <= lagged_at + 1}

    def find_missing(self, before: int) -> Mismatch | None:
        """Return the first response that has not arrived, among those to the steps before this number."""
        for queue in self._awaited.values():
            while queue and _may_be_missing(queue[0]):
                queue.popleft()
        heads = (queue[0] for queue in self._awaited.values() if queue)
        missed = min((head for head in heads if head.step.number < before), key=lambda head: head.step, default=None)
        return None if missed is None else _report_missing(missed)

    def end_step(self) -> None:
        """End a step."""
        self._revisions.append(self._server.store.revision)

    def take(self, step: Step, got: WatchResponse, field: str) -> Mismatch | None:
        """Compare a response that has arrived."""
        if _is_notification(got):
            return self._compare_notification(step, got, field)
        queue = self._awaited.get(got.watch_id)
        while queue and _may_be_missing(queue[0]) and queue[0].response != got:
            queue.popleft()
        if not queue:
            return Mismatch(step, Difference(field, NOTHING, format_value(got)))
        head = queue[0]
        if head.catching_up and got.events:
            difference = self._compare_catch_up(queue, got, field)
        else:
            difference = find_first_difference(head.response, got, field)
            if difference is None:
                queue.popleft()
            elif head.step.number < step.number and len(queue) > 1 and queue[1].response == got:
                # The response matches the next one, so the clearer message is that the overdue one is missing.
                return _report_missing(head)
        return None if difference is None else Mismatch(step, difference)

    def _compare_notification(self, step: Step, got: WatchResponse, field: str) -> Mismatch | None:
        """Compare a progress notification. It may come at any time, but only after all events up to its revision."""
        revision = (got.header or _NO_HEADER).revision
        current = self._server.store.revision
        if not self._may_be_notified(got.watch_id, revision):
            return Mismatch(step, Difference(field, NOTHING, format_value(got)))
        if not self._revisions[0] <= revision <= current:
            return Mismatch(step, Difference(f"{field}.header.revision", str(current), str(revision)))
        for awaited in self._awaited.get(got.watch_id, ()):
            if any(event.kv.mod_revision <= revision for event in awaited.response.events):
                return _report_missing(awaited)
        return None

    def _may_be_notified(self, watch_id: int, revision: int) -> bool:
        watcher = self._find_watcher(watch_id)
        if watcher is None or watcher.group == Group.COMPACTED or not watcher.watch.progress_notify:
            return False
        return watcher.watch.start_revision <= revision or self._server.options.bugs.future_watch_taken_for_past

    def _find_watcher(self, watch_id: int) -> Watcher | None:
        """Return the watch with this id. A canceled one counts until its cancellation has arrived."""
        canceled = self._canceled
        if canceled is not None and canceled.watch.id == watch_id and self._awaited.get(watch_id):
            return canceled
        return self._hub.streams[STREAM].watchers.get(watch_id)

    def _compare_catch_up(self, queue: deque[Awaited], got: WatchResponse, field: str) -> Difference | None:
        """Compare event by event, since a watcher that lags during writes may divide its events into other responses."""
        revision = (got.header or _NO_HEADER).revision
        current = self._server.store.revision
        if not got.events[-1].kv.mod_revision <= revision <= current:
            return Difference(f"{field}.header.revision", str(current), str(revision))
        if len({event.kv.mod_revision for event in got.events}) > self._server.options.watch.batch_revisions:
            return Difference(f"{field}.events", f"at most {self._server.options.watch.batch_revisions} revisions", "more")
        more = False
        for index, event in enumerate(got.events):
            if not (queue and queue[0].response.events):
                return Difference(f"{field}.events[{index}]", NOTHING, format_value(event))
            awaited, more = _pop_event(queue)
            difference = find_first_difference(awaited, event, f"{field}.events[{index}]")
            if difference is not None:
                return difference
        rest = got._replace(header=None, events=())
        is_cut = more and (got.fragment or not queue or queue[0].response.fragment)
        return find_first_difference(WatchResponse(None, got.watch_id, fragment=is_cut), rest, field)


def _pop_event(queue: deque[Awaited]) -> tuple[Event, bool]:
    """Remove and return the first awaited event, with whether its response has more."""
    head = queue.popleft()
    first, *rest = head.response.events
    if rest:
        queue.appendleft(head._replace(response=head.response._replace(events=tuple(rest))))
    return first, bool(rest) or head.response.fragment


def _is_notification(response: WatchResponse) -> bool:
    """Return whether a response is the progress notification of one watch."""
    return response.watch_id != INVALID_WATCH_ID and _tells_progress(response)


def _is_progress(response: WatchResponse) -> bool:
    """Return whether this is the response to a progress request."""
    return response.watch_id == INVALID_WATCH_ID and _tells_progress(response)


def _tells_progress(response: WatchResponse) -> bool:
    return not (response.created or response.canceled or response.events)


def _may_be_missing(awaited: Awaited) -> bool:
    """Return whether a response may never come: a progress request gets none while a watch is catching up."""
    return awaited.catching_up and _is_progress(awaited.response)


def _report_missing(awaited: Awaited) -> Mismatch:
    return Mismatch(awaited.step, Difference("got", format_value(awaited.response), NOTHING))
