"""The scheduler of the operator harness: it lets only one of the operator, a built-in component and the harness act at a time.

A real process and a cluster would normally race, and no two runs would be alike. In lock step, the operator's requests are
served only when it is idle, in a fixed order, until it has no more. Then a built-in component makes one request, the operator
gets the resulting events, and so on.

The operator receives the event of its own write before the response, so its informer cache is never stale unless a fault
*holds* its watches. Limits on requests and writes detect hot loops. play.py drives this loop and injects the faults.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from functools import partial

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call, Stream
from kubeproof.conformance.operators.harness.control_plane.server import LEASES, UNRECORDED, Origin
from kubeproof.conformance.operators.harness.faults.children import find_blocked_owner
from kubeproof.conformance.operators.harness.inputs import ERRORS_S
from kubeproof.conformance.operators.harness.record import ErrorResponse, Key, RequestName
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.replicas.service import Outcome, Service
from kubeproof.conformance.operators.harness.timeline.log import Log
from kubeproof.conformance.operators.harness.timing.event_loop import EventLoop
from kubeproof.conformance.operators.harness.timing.idleness import BUSY_S, NeverIdle, wait_until_idle
from kubeproof.conformance.operators.harness.timing.requests import Requests
from kubeproof.conformance.operators.harness.timing.silence import Silence
from kubeproof.conformance.serve.manifests import message_of
from kubeproof.conformance.systems.kubernetes.objects.fields import items
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event

SLICE_S = 0.05
"""Sleep is counted in pieces, after each of which the operator must be found idle."""
SLICE_SHARE = 0.25
SLICE_MAX_S = 0.5
"""A piece is that share of a long silence or of a known delay, up to this time. A request ends a piece immediately."""
TURN_MAX = 100
"""The requests of the operator after which the components get a turn."""
BURST_MAX = 2000
WRITES_MAX = 1000
"""So many requests without a pause, or writes of the operator in one step, are a hot loop."""
STALE_MAX = 40
"""The number of the operator's writes after which held watches must resume.

Without a limit, the garbage collector and an operator whose cache has a deleted owner would undo each other forever.
"""
READ_WEIGHT = 0.1
RECREATION_WEIGHT = 10
"""A request that changes nothing, and a repeated creation, count as so many of these writes."""
RELEASED_MAX = 500
"""The held events that are delivered one by one."""
WEBHOOK_POLL_S = 0.002

Inject = Callable[[Replica, Call, int], Awaitable[None]]
"""Makes the fault with an index happen at a request, and responds to it or not."""


class LockStep:
    """Moves requests and events between the replicas and the cluster."""

    def __init__(
        self, loop: EventLoop, cluster: Cluster, service: Service, log: Log, requests: Requests, inject: Inject, timer_s: float
    ) -> None:
        self.replicas: list[Replica] = []
        self.leader: Replica
        """The replica that was last appointed. Only its requests, and those of its peers, are the points of faults."""
        self.serves_leader_last = False
        """If so, and another replica sends the same write as the leader, it is the other's that takes effect."""
        self.silence = Silence(timer_s)
        self.staleness = 0.0
        """What replicas have done with held watches, in writes."""
        self.expects_stale_restart = False
        """Whether a replica is still to start with a cache from any earlier time."""
        self.intercept: Callable[[Replica, Call], bool] = lambda _replica, _call: False
        """Is told of each request when it arrives, and returns whether it takes care of the response."""
        self._errors_until = 0.0
        """Until this real time, each request gets the same error."""
        self._error: Response | None = None
        self._loop = loop
        self._cluster = cluster
        self._service = service
        self._log = log
        self._inject = inject
        self._requests = requests
        self._arrival: asyncio.Future[None] | None = None
        self._is_idle = False
        """Whether the replicas were idle at the last look, and were sent nothing since."""

    @property
    def is_too_stale(self) -> bool:
        """Whether held watches must resume."""
        return self.staleness > STALE_MAX

    @property
    def _is_failing(self) -> bool:
        return self._cluster.wall.read() < self._errors_until

    def handle_arrival(self, replica: Replica, call: Call) -> None:
        """Note a new request. A background request is served immediately, outside of the lock step."""
        serve = partial(self.serve_background, replica, call)
        if self.intercept(replica, call) or self._service.election.receive(replica, call, serve):
            replica.endpoint.calls.remove(call)
        elif self._service.is_background(call) and not replica.is_paused:
            replica.endpoint.calls.remove(call)
            serve()
        else:
            self._wake()

    def serve_background(self, replica: Replica, call: Call) -> None:
        """Serve a request that is no point of a fault, and breaks no silence."""
        outcome = self._service.start_request(replica, call, is_leader=self._has_points(replica))
        if isinstance(outcome.result, asyncio.Task):
            outcome.result.add_done_callback(lambda task: None if task.cancelled() else call.respond(task.result()))
        else:
            self._respond(replica, call, outcome)

    def disturb(self) -> None:
        """Note that a replica was started, resumed or sent something."""
        self._is_idle = False
        self.silence.note_change()

    # ---- turns

    async def work(self, turns: Iterator[None] | None = None) -> None:
        """Alternate between the operator and the components, until all are idle or held watches must resume."""
        while True:
            has_more = await self.drain()
            write_count = len(self._cluster.writes)
            is_active = False
            for _ in turns or self._cluster.components.settle():
                is_active = True
                if len(self._cluster.writes) > write_count and self.deliver() and not self.is_too_stale:
                    has_more = await self.drain()
                write_count = len(self._cluster.writes)
            turns = None
            if not has_more:
                self._cluster.note_settled(is_any_cache_stale=self._is_any_cache_stale())
            if not (has_more or is_active):
                self._note_observed()
            if self.is_too_stale or not (has_more or is_active or self._cluster.handler.is_waiting):
                return

    def _is_any_cache_stale(self) -> bool:
        is_behind = any(replica.held or replica.stale for replica in self.replicas if not replica.is_killed or replica.is_paused)
        return is_behind or self.expects_stale_restart

    def _note_observed(self) -> None:
        for replica in self._list_running():
            if not (replica.held or replica.stale):
                replica.observed = len(self._cluster.writes)

    async def drain(self) -> bool:
        """Serve the operator until it is idle, or its turn is over. Returns whether it has more requests."""
        served = 0
        while (served < TURN_MAX or self._is_failing) and not self.is_too_stale:
            self.deliver()
            if count := await self._serve_waiting():
                served += count
            elif self._cluster.handler.is_waiting:
                await self._await_webhook()
            elif self._is_failing:
                # The components wait, too. Each of their events would cause another failure, and double the operator's backoff.
                await self.sleep(SLICE_S)
                self.silence.note_change()
            else:
                return False
        return True

    async def sleep(self, seconds: float) -> None:
        """Wait for a request, for at most this much idle time of the replicas. They must be idle at the start."""
        while True:
            silence_s = max(self.silence.silent_s, self.silence.timer_s)
            piece_s = min(seconds, max(SLICE_S, SLICE_SHARE * silence_s), SLICE_MAX_S)
            started = self._loop.time()
            self._arrival = self._loop.create_future()
            timer = self._loop.call_later(piece_s, self._wake)
            await self._arrival
            timer.cancel()
            self._is_idle = False
            self.silence.note_sleep(min(piece_s, self._loop.time() - started))
            if (seconds := seconds - piece_s) <= 0:
                return
            await self.wait_for_idleness()
            if any(replica.endpoint.calls for replica in self._list_running()):
                return

    def _wake(self) -> None:
        if self._arrival and not self._arrival.done():
            self._arrival.set_result(None)

    async def wait_for_idleness(self) -> None:
        """Wait until the replicas are idle."""
        if not self._is_idle:
            try:
                await wait_until_idle(self._loop, self._list_running())
            except NeverIdle:
                problem = f"{self._log.title} has computed for {BUSY_S} s without a request"
                raise self._log.make_ending("no-convergence", problem, self.leader) from None
            self._is_idle = True
        for replica in self.replicas:
            if replica.endpoint.error:
                raise replica.endpoint.error

    async def await_response(self, result: Response | asyncio.Task[Response] | None) -> Response:
        """Return the response to a request. If it waits for a webhook, that webhook's own requests are served meanwhile."""
        while isinstance(result, asyncio.Task) and not result.done():
            if not await self._serve_waiting():
                await self._await_webhook()
        assert result is not None
        return result.result() if isinstance(result, asyncio.Task) else result

    async def send_request(self, request: Request, origin: Origin) -> Response:
        """Send a request of the user or of another party, and return its response."""
        response = await self.await_response(self._cluster.start_request(request, origin)[1])
        self.disturb()
        return response

    async def _await_webhook(self) -> None:
        await asyncio.sleep(WEBHOOK_POLL_S)
        self._is_idle = False

    def _list_running(self) -> list[Replica]:
        return [replica for replica in self.replicas if replica.is_running]

    # ---- events

    def deliver(self) -> bool:
        """Check the new writes, and send the events of the watches that are not held. Return whether there were any."""
        if self._log.check_new_writes():
            self.silence.note_change()
        has_sent = False
        for replica in self._list_running():
            for stream in self._refresh_streams(replica):
                if replica.is_held(stream):
                    continue
                while stream.backlog:
                    self._send(replica, stream)
                    has_sent = True
                if stream.watch.has_ended:
                    stream.close()
                    self._is_idle = False
        return has_sent

    async def release(self, replica: Replica, *, is_batch: bool = False) -> None:
        """Resume held watches. Their events come one by one, the oldest first, or in a batch that races with the workers."""
        single_events_max = 0 if is_batch else RELEASED_MAX
        for _ in range(single_events_max):
            waiting = [stream for stream in self._refresh_streams(replica) if stream.backlog and replica.is_held(stream)]
            if not waiting or replica.is_paused:
                break
            self._send(replica, min(waiting, key=_get_next_version))
            self.staleness = 0
            await self.drain()
            if self.silence.timer_s:
                await self.sleep(self.silence.timer_s)
                await self.drain()
        if not replica.is_paused:
            replica.held = set()
        self.staleness = 0
        self.disturb()

    def list_held(self, replica: Replica) -> list[Stream]:
        """Return the watch of each event that waits for a replica, the oldest first. Those about Leases are omitted."""
        streams = [stream for stream in self._refresh_streams(replica) if stream.resource not in (LEASES, *UNRECORDED)]
        events = [(_parse_version(event), stream) for stream in streams for event in stream.backlog]
        return [stream for _, stream in sorted(events, key=lambda pair: (pair[0], pair[1].resource))]

    def _list_undelivered(self, replica: Replica) -> list[int]:
        """Return the revision of the next event of each held watch."""
        held = [stream for stream in self._refresh_streams(replica) if replica.is_held(stream)]
        return [_parse_version(stream.backlog[0]) for stream in held if stream.backlog]

    def send_held(self, replica: Replica, stream: Stream) -> None:
        """Send the oldest event of a held watch."""
        if stream.backlog and not stream.has_ended:
            self._send(replica, stream)

    def deliver_heartbeats(self) -> None:
        """Send the events about Leases. Like the requests about them, they do not wait for a turn."""
        for replica in self._list_running():
            for stream in self._refresh_streams(replica):
                while stream.backlog and stream.resource == LEASES and not replica.is_held(stream):
                    self._send(replica, stream)

    def _refresh_streams(self, replica: Replica) -> list[Stream]:
        """Move new events into the backlogs of a replica's open watches, and return those watches."""
        streams = replica.endpoint.streams = [stream for stream in replica.endpoint.streams if not stream.has_ended]
        for stream in streams:
            if stream.has_changes:
                stream.has_changes = False
                stream.backlog += self._cluster.handler.take_events(stream.number, stream.watch)
        return streams

    def _send(self, replica: Replica, stream: Stream) -> None:
        event = stream.backlog.popleft()
        replica.send(stream, event)
        self._is_idle = False
        name = event.object.get("metadata", {}).get("name")
        is_lock = any((key.resource, key.name) == (stream.resource, name) for key in self._service.election.locks)
        if name and not is_lock and stream.resource not in (LEASES, *UNRECORDED):
            self._log.observed.add((self._cluster.step, stream.resource))

    # ---- requests

    async def _serve_waiting(self) -> int:
        """Serve the requests that wait once the replicas are idle, in an order that does not depend on their threads."""
        await self.wait_for_idleness()
        waiting = [(replica, call) for replica in self._list_running() for call in replica.endpoint.calls]
        for replica, call in sorted(waiting, key=lambda pair: self._rank(*pair)):
            if call in replica.endpoint.calls and not replica.is_paused:
                replica.endpoint.calls.remove(call)
                await self.serve(replica, call)
        return len(waiting)

    def _has_points(self, replica: Replica) -> bool:
        return replica is self.leader or replica.role == "peer"

    def _rank(self, replica: Replica, call: Call) -> tuple[bool, int, str, str]:
        is_last = replica is self.leader if self.serves_leader_last else replica.role == "standby"
        return is_last, replica.number, call.request.path, call.request.method

    async def serve(self, replica: Replica, call: Call) -> None:
        """Serve a request of a replica, or let the fault at its point happen."""
        request = call.request
        silent_s = self.silence.unchanged_s
        if self._error and self._is_failing:
            self._refuse(replica, call, self._error)
            return
        has_point = self._has_points(replica) and not self.silence.is_poll(request.method, request.path)
        if has_point and (index := self._requests.add(call)) is not None:
            await self._inject(replica, call, index)
            if call.response.done():
                return
        journaled = len(self._cluster.journal)
        outcome = self._service.start_request(replica, call, is_leader=self._has_points(replica))
        outcome.result = response = await self.await_response(outcome.result)
        self._service.note_exchange(call, response)
        self._service.add_to_journal(replica, call, response, journaled, self._list_undelivered(replica))
        self.silence.note_request(request.method, request.path, response.code)
        if replica.held:
            self.staleness += _weigh_stale_request(outcome)
        if outcome.point:
            self._log.silences_s.append(silent_s)
        self._require_no_hot_loop(call, outcome)
        self._require_no_recreation(replica, outcome)
        self.note_response(call, response)
        if outcome.fault is not None:
            await self._inject(replica, call, outcome.fault)
        if call.response.done() or call.is_in_flight or replica.is_paused:
            return
        if outcome.has_written and self.deliver():
            await self.wait_for_idleness()
        self._respond(replica, call, outcome)

    def start_errors(self, replica: Replica, call: Call, error: Response) -> None:
        """Fail this request and the following ones for a while. Open watches and the leader's Lease are not affected."""
        self._error = error
        self._errors_until = self._cluster.wall.read() + ERRORS_S
        self._refuse(replica, call, error)

    def _refuse(self, replica: Replica, call: Call, error: Response) -> None:
        call.respond(error)
        self._service.add_to_journal(replica, call, error, len(self._cluster.journal))
        self.note_response(call, error)
        self.disturb()

    def note_response(self, call: Call, response: Response) -> None:
        """Keep track of the requests that have failed. To learn that an object exists, or does not, is no failure."""
        verb = call.attributes.verb
        if response.code < 400 or (response.code == 404 and verb not in ("create", "list", "watch")):
            self._log.note_success(_name_call(call))
        elif call.resource and (response.code, verb) != (409, "create") and not response.denied_verb:
            self._log.note_failure(_name_call(call), response.code, message_of(response))
        if response.code >= 400 and verb not in ("get", "watch") and self._cluster.replacement.names:
            self._log.errors[self._make_error(call, response)] = None

    def _make_error(self, call: Call, response: Response) -> ErrorResponse:
        attributes = call.attributes
        key = Key(call.resource, attributes.namespace, attributes.name)
        fields = tuple(cause["field"] for cause in items(response.body, "details", "causes") if "field" in cause)
        position = len(self._cluster.writes)
        return ErrorResponse(self._cluster.step, position, attributes.verb, key, attributes.subresource, response.code, fields)

    def _respond(self, replica: Replica, call: Call, outcome: Outcome) -> None:
        response = outcome.result
        assert isinstance(response, Response)
        is_usual = response.code < 400 or (response.code, call.request.method) == (404, "GET") or response.code == 501
        is_in_campaign = replica.role != "leader" and self._service.is_background(call)  # replicas/election.py lets these fail.
        if not (is_usual or is_in_campaign or replica.is_killed):
            self._log.note("error", f"{_name_call(call)}: {response.code} {message_of(response)}", replica)
        self._service.respond(replica, call, outcome.number, response)
        self._is_idle = False

    def _require_no_hot_loop(self, call: Call, outcome: Outcome) -> None:
        writes = self._log.count_operator_writes() if outcome.has_written else 0
        if self.silence.burst > BURST_MAX or writes > WRITES_MAX:
            count = f"{WRITES_MAX} writes" if writes > WRITES_MAX else f"{BURST_MAX} requests without a pause"
            raise self._log.make_ending(
                "no-convergence", f"{self._log.title} has made {count}, the last: {_name_call(call)}", self.leader
            )

    def _require_no_recreation(self, replica: Replica, outcome: Outcome) -> None:
        """End a test in which the operator replaces what the garbage collector deletes, although its cache is current."""
        if self._cluster.replacement.names:
            return  # The rules decide. A StatefulSet recreates its revision in each sync, and converges since it watches none.
        point = outcome.point
        if not (point and outcome.has_written and point.number > 1) or replica.held:
            return
        if owner := find_blocked_owner(self._cluster.writes):
            problem = (
                f"{self._log.title} creates {point.resource} {point.name} again and again, although its {owner['kind']} "
                "has a deletionTimestamp"
            )
            raise self._log.make_ending("no-convergence", problem)


def _weigh_stale_request(outcome: Outcome) -> float:
    """Return how much a request that is made with held watches counts towards STALE_MAX."""
    point = outcome.point
    is_undone = point and point.verb == "create" and point.number > 1 and not point.name.endswith("*")
    if is_undone:
        return RECREATION_WEIGHT
    return 1 if outcome.has_written else READ_WEIGHT


def _name_call(call: Call) -> RequestName:
    attributes = call.attributes
    resource = "/".join(filter(None, (call.resource, attributes.subresource))) or call.request.path
    return RequestName(attributes.verb, resource, "/".join(filter(None, (attributes.namespace, attributes.name))))


def _get_next_version(stream: Stream) -> tuple[int, str]:
    return _parse_version(stream.backlog[0]), stream.resource


def _parse_version(event: Event) -> int:
    version = str(event.object.get("metadata", {}).get("resourceVersion", ""))
    return int(version) if version.isdecimal() else 0
