"""Components as processes: they wait for responses, and lead or stand by."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.candidate import TICKS, Call, Candidate
from kubeproof.impl.client.coordination import make_candidacy
from kubeproof.impl.client.process import Handle, Program, Requests, named
from kubeproof.impl.control_plane.api_server import NO_ANSWER, REQUEST_TIMEOUT_S
from kubeproof.impl.control_plane.connection import Address, Connection, Shown
from kubeproof.impl.control_plane.endpoint import Balancer
from kubeproof.impl.control_plane.machine import Connections, Machine, Process
from kubeproof.impl.election import Options as ElectionOptions
from kubeproof.impl.release import Behaviour

REACTION_S = 0.01
"""The time in which a component gathers news before it works."""
GATE_S = 0.5
"""A leader that may not write looks so often whether it may again."""
TIMEOUT_S = 4.0
"""The timeout of requests where leaders are fenced. Together with the time for which one may write it is shorter than a Lease."""
Start = Callable[[Handle, Callable[[], None]], Program]
"""Starts a component. The first argument opens watches."""
RESTART_S = 5.0
"""The time after which a program starts again that has ended itself."""


def get_request_timeout(connections: Connections) -> float:
    """Return the seconds for which a component waits for a response."""
    return TIMEOUT_S if connections.is_fenced else REQUEST_TIMEOUT_S


def adapt_election(options: ElectionOptions, connections: Connections) -> ElectionOptions:
    """Return the options with which a leader of this cluster gives up its Lease."""
    if connections.is_fenced:
        return replace(options, release_on_cancel=True, release_retries=True, release_only_own=True, cancel_before_release=True)
    return replace(
        options,
        release_retries=connections.release.has(Behaviour.LEASE_RELEASE_RETRIED),
        release_only_own=not connections.release.has(Behaviour.STALE_LEASE_RELEASED),
        cancel_before_release=False,
    )


class Work:
    """Runs a component (client/process.py, Running), one request after the other.

    With `period_s` it works so often, even if nothing has changed.
    """

    def __init__(
        self,
        process: Process,
        connection: Connection,
        start: Start,
        period_s: float | None = None,
        may_write: Callable[[], bool] = lambda: True,
    ) -> None:
        self.is_stopped = False
        self.updated_at_ms = 0
        """When it has last updated its caches and begun to work. Its requests rest on the events before that."""
        self._may_write = may_write
        self._process, self._connection, self._period_s = process, connection, period_s
        self._is_noted, self._timer_at, self._period_ends = False, 0.0, 0.0
        self._requests: Requests | None = None
        self._running = start(connection.open, self.note)
        self.note()

    @property
    def is_busy(self) -> bool:
        """Whether it waits for the response to a request."""
        return self._requests is not None

    def note(self) -> None:
        """Look for something to do soon."""
        if not self._is_noted:
            self._is_noted = True
            self._process.after(REACTION_S, self._look)

    def _look(self) -> None:
        self._is_noted = False
        if self.is_stopped or self._requests is not None:
            return
        now = self._process.machine.now
        is_due = self._period_s is not None and now >= self._period_ends
        if self._running.update(now) or is_due:
            self._period_ends = now + (self._period_s or 0)
            self.updated_at_ms = self._process.machine.world.now_ms
            self._process.connections.steps.client_starts_work(self._process.name)
            self._requests = self._running.work(now)
            self._go_on(None)
        else:
            self._wait(now)

    def _go_on(self, response: Response | None) -> None:
        if self.is_stopped:
            self._requests = None
            return
        assert self._requests is not None
        try:
            request = next(self._requests) if response is None else self._requests.send(response)
        except StopIteration:
            self._requests = None
            self.note()
        else:
            self._send(request)

    def _send(self, request: Request) -> None:
        """Send a request, or wait until it is allowed."""
        if self.is_stopped:
            self._requests = None
        elif self._may_write():
            self._connection.send(request, self._go_on, get_request_timeout(self._process.connections))
        else:
            self._process.after(GATE_S, self._send, request)

    def _wait(self, now: float) -> None:
        """Look again when something is due, unless a timer ends before."""
        time = self._running.next_time() if self._period_s is None else self._period_ends
        if time is not None and not now < self._timer_at <= time:
            self._timer_at = max(time, now + REACTION_S)
            self._process.after(self._timer_at - now, self._time_out)

    def _time_out(self) -> None:
        """Look whether something is due. A clock that has become slower meanwhile may not have come so far."""
        self._timer_at = 0.0
        self._look()


class Component(Process):
    """A component that always runs, such as a kubelet."""

    def __init__(
        self,
        name: str,
        machine: Machine,
        connections: Connections,
        servers: Address,
        start: Start,
        period_s: float | None = None,
    ) -> None:
        super().__init__(name, machine, connections)
        self._servers, self._start, self._period_s = servers, start, period_s
        self._first = machine.world.stream(name)
        self.shown: Shown = lambda _request, _events: None
        """Sees the events of its watches."""
        self.connection: Connection | None = None
        self.work: Work | None = None

    def begin(self) -> None:
        """Connect to one of the API servers, and work."""
        first = 0 if isinstance(self._servers, Balancer) else self._first.below(len(self._servers))
        self.connection = Connection(self, self._servers, lambda *shown: self.shown(*shown), first)
        self.begin_work()

    def begin_work(self) -> None:
        """Begin at once."""
        assert self.connection
        self.work = Work(self, self.connection, self._start, self._period_s, self.may_write)

    def may_write(self) -> bool:
        """Whether requests may be sent now."""
        return True

    def end(self) -> None:
        """Forget everything."""
        self.connection = self.work = None

    def receive(self, message: Any) -> None:
        """Take a message of an API server."""
        assert self.connection
        self.connection.receive(message)

    def disconnected(self, peer: str) -> None:
        """Connect again."""
        assert self.connection
        self.connection.disconnected(peer)


class Elected(Component):
    """A component that works only while it leads. When it has lost its lease, the program ends and starts again."""

    def __init__(
        self,
        name: str,
        lease: str,
        machine: Machine,
        connections: Connections,
        servers: Address,
        start: Start,
        options: ElectionOptions,
        period_s: float | None = None,
    ) -> None:
        super().__init__(name, machine, connections, servers, start, period_s)
        self.lease, self._options = lease, options
        self._is_fenced = connections.is_fenced
        self._stream = machine.world.stream(f"{name}/election")
        self.candidate: Candidate | None = None
        self.versions = (connections.release.git_version.removeprefix("v"), f"{connections.release}.0")
        """The binary and the emulation version in its LeaseCandidate, if its election is coordinated."""
        self.released: Callable[[bool], object] = lambda _: None
        """Called when a leader has to stop, with whether it requests the release of its Lease."""
        self.exited: Callable[[], object] = partial(machine.world.after, int(RESTART_S * 1000), self.start)
        """Called when it has ended itself, to start it again."""
        self._timer = 0
        """The number of the last timer. Earlier ones do not matter any more."""

    def begin_work(self) -> None:
        """Compete for the lease."""
        identity = f"{self.machine.name}_{self._stream.below(2**32):08x}"
        now = self.machine.now
        self.candidate = Candidate(self.lease, identity, now, self._stream.between, self._options)
        self._send(self.candidate.start(now, self.machine.wall))
        if self._options.coordinated:
            assert self.connection
            Work(self, self.connection, make_candidacy(lambda: self.machine.wall, self.lease, identity, *self.versions))

    def restart(self) -> None:
        """End as after SIGTERM, and start again. A fenced leader releases its Lease only when its last request was answered."""
        self.do(self._stop)

    def _stop(self) -> None:
        assert self.candidate
        if self.work:
            self.work.is_stopped = True
            if self._is_fenced and self.work.is_busy:
                self.after(REACTION_S, self._stop)
                return
        # client-go releases once, when it ends its renewals. A second signal, or one after the loss of the Lease, does nothing.
        is_leader = self.candidate.is_holder and self.candidate.renews
        calls = self.candidate.stop(self.machine.now, self.machine.wall)
        if is_leader and self._options.release_on_cancel:
            self.released(bool(calls))
        self._send(calls)

    def end(self) -> None:
        """Forget everything. The lease stays until it expires."""
        super().end()
        self.candidate = None

    @property
    def options(self) -> ElectionOptions:
        """How it competes for the Lease."""
        return self._options

    @property
    def leads(self) -> bool:
        """Whether it works now."""
        return self.work is not None and not self.work.is_stopped

    def may_write(self) -> bool:
        """Whether no other can lead by now. Only a fenced leader asks."""
        if not self._is_fenced:
            return True
        return self.candidate is not None and self.candidate.may_write(self.machine.now)

    def _send(self, calls: list[Call]) -> None:
        """Send the requests of the candidate, and do what follows from its state."""
        assert self.candidate
        assert self.connection
        if self._is_fenced and self.leads and not self.candidate.leads:
            calls = []  # it does not release a Lease that it has lost: its last write may be under way
        send = self.connection.send
        if self._options.request_timeout and not self.connections.has_short_timeouts:
            send = partial(send, timeout_s=self._options.request_timeout / TICKS)
        for number, request in calls:
            send(named(request, f"{self.lease}/leader-election"), partial(self._received, number))
        if self.candidate.has_ended:
            self.connections.steps.elector_has_acted(self.name)
            self.crash()
            self.exited()
            return
        if self.candidate.leads and not self.work:
            super().begin_work()
        elif self.work and not self.candidate.leads:
            self.work.is_stopped = True
        self.connections.steps.elector_has_acted(self.name)
        self._timer += 1
        if (time := self.candidate.next_time()) is not None:
            self.after(time - self.machine.now, self._advance, self._timer)

    def _received(self, number: int, response: Response) -> None:
        assert self.candidate
        answer = None if response is NO_ANSWER else response
        self._send(self.candidate.receive(number, answer, self.machine.now, self.machine.wall))

    def _advance(self, timer: int) -> None:
        assert self.candidate
        if timer == self._timer:
            self._send(self.candidate.advance(self.machine.now, self.machine.wall))
