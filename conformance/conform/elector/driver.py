"""One copy of the driver in a test: starts and signals its process, reads its output, and injects faults into its requests."""

from __future__ import annotations  # The method `signal` hides that module from annotations.

import asyncio
import re
import signal
from collections.abc import Awaitable, Callable
from functools import partial
from itertools import count
from typing import NamedTuple, Protocol

from kubeproof.conformance.conform.elector.testbed import Testbed, Unfinished
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call, ConnectionReset, Stream
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.election.trace.events import READS, Fault
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.watch import Watch

START_S = 60
"""How long a process may take to its first request for a lock, besides the time that it waits for a processor."""
INVALID = (400, 401, 403, 415, 422)
"""The codes whose message is recorded, since it says what is wrong with the driver's request."""
DELAY_MIN_S = 0.05
"""Shorter delays are added up before they are recorded."""


class Process(Protocol):
    """The driver's command, with the endpoint that it takes for its API server."""

    def read_output(self) -> None:
        """Pass on the lines that have been printed."""

    def signal(self, number: signal.Signals) -> None: ...

    def describe_exit(self) -> str | None:
        """Return how it has exited, or None while it runs."""

    def measure_delay_s(self, *, is_paused: bool) -> float:
        """Return for how long the machine has kept it from running since the last call, at most."""

    def is_active(self) -> bool:
        """Return whether it has run since the last call, or waits for a processor."""

    def close(self) -> None:
        """Kill it, and drop its connections."""


Launch = Callable[[str, Callable[[Call], None], Callable[[str], None]], Awaitable[Process]]
"""Starts a process with an identity. The two functions get its requests and its lines of output."""


class Markers(NamedTuple):
    """The lines by which a driver says that its work starts and ends."""

    leading: re.Pattern[str]
    stopped: re.Pattern[str]


class _Trap(NamedTuple):
    """A fault for a request with a verb, after so many of them have passed."""

    fault: Fault
    verb: str
    skips: int


class _Outage(NamedTuple):
    fault: Fault
    only_writes: bool


class Driver:
    """A candidate under test. It keeps its name when its process is restarted, as a pod does."""

    def __init__(self, name: str, testbed: Testbed, launch: Launch, markers: Markers) -> None:
        self.name = name
        self.leads = False
        self.is_connected = False
        """Whether its present process has sent a request for the lock."""
        self.is_terminating = False
        self.renewals = 0
        """How often it has written a record that names a holder."""
        self.last_exit = ""
        self._testbed = testbed
        self._launch = launch
        self._markers = markers
        self._process: Process | None = None
        self._is_paused = False
        self._prepare: Callable[[], object] | None = None
        self._trap: _Trap | None = None
        self._outage: _Outage | None = None
        self._delayed: list[Callable[[], None]] = []
        self._blocked: list[Callable[[], None]] = []
        """What ends the requests that hang in an outage."""
        self._streams: list[Stream] = []
        self._numbers = count(1)
        self._observed = 0
        """The number of changes of the lock when it has last read or written it."""
        self._delay_s = 0.0
        self._total_delay_s = 0.0
        testbed.on_write.append(self._send_events)

    @property
    def is_running(self) -> bool:
        return self._process is not None

    @property
    def has_trap(self) -> bool:
        """Whether an injected fault still waits for its request."""
        return self._trap is not None

    @property
    def has_delayed(self) -> bool:
        """Whether a request or a response is held back."""
        return bool(self._delayed)

    # ---- its process

    async def start(self, prepare: Callable[[], object] | None = None) -> None:
        """Start a process, and wait for its first request for the lock. `prepare` is called just before that is served.

        Raises Unfinished, and InvalidInput if the command cannot run.
        """
        self._prepare = prepare
        self.is_connected = False
        self.is_terminating = False
        self._testbed.note("start", self.name)
        self._process = await self._launch(self.name, self._take_call, self._take_line)
        timeout_s: float = START_S
        while timeout_s > 1:
            before_s = self._total_delay_s
            if await self._testbed.wait(lambda: self.is_connected or not self.is_running, timeout_s):
                break
            timeout_s = self._total_delay_s - before_s
        if not self.is_connected:
            ending = f"within {START_S} s" if self.is_running else f"before it exits with {self.last_exit}"
            raise Unfinished(f"{self.name} sends no request for a Lease or a ConfigMap {ending}")

    def is_starting(self) -> bool:
        """Return whether its process is busy with its start. One that sleeps before its first request is not."""
        return self._process is not None and not self.is_connected and self._process.is_active()

    def signal(self, number: signal.Signals) -> None:
        """Send a signal to its process, if it has one."""
        if self._process is None:
            return
        self.measure_delay()
        self._process.read_output()
        self._testbed.note("signal", self.name, signal=number.name)
        self._process.signal(number)
        self.is_terminating = self.is_terminating or number == signal.SIGTERM
        if number in (signal.SIGSTOP, signal.SIGCONT):
            self._is_paused = number == signal.SIGSTOP
        if number == signal.SIGKILL:
            self.close()

    def poll(self) -> None:
        """Notice if its process has exited."""
        if self._process and (ending := self._process.describe_exit()) is not None:
            self.measure_delay()
            self.close()
            self.last_exit = ending
            self._testbed.note("exit", self.name, text=ending)

    def measure_delay(self) -> None:
        """Record for how long the machine has kept its process from running."""
        if self._process is None:
            return
        self._delay_s += self._process.measure_delay_s(is_paused=self._is_paused)
        if self._delay_s >= DELAY_MIN_S:
            self._testbed.note("delay", self.name, ms=round(1000 * self._delay_s))
            self._total_delay_s += self._delay_s
            self._delay_s = 0.0

    def close(self) -> None:
        """Kill its process. Its delayed requests may still arrive."""
        process = self._process
        self._process = None
        if process:
            process.close()
        self.leads = False
        self._is_paused = False
        self._close_streams()

    def _take_line(self, line: str) -> None:
        self._testbed.note_output(self.name, line)
        marker = self._markers.stopped if self.leads else self._markers.leading
        if self._process and marker.search(line):
            self.leads = not self.leads
            self._testbed.note("leading" if self.leads else "stopped", self.name)

    # ---- faults

    def inject(self, fault: Fault, verb: str, skips: int = 0) -> None:
        """Let a fault hit one request for the lock: the next with this verb, after so many of them."""
        self._trap = _Trap(fault, verb, skips)

    def disarm(self) -> None:
        """Withdraw the fault that waits for a request, if there is one."""
        self._trap = None

    def deliver(self) -> None:
        """Let the delayed requests and responses arrive."""
        while self._delayed:
            self._delayed.pop(0)()

    def cut_off(self, fault: Fault, *, only_writes: bool) -> None:
        """Let a fault hit all its requests, or all its writes. Its watches fall silent or end, unless reads still work."""
        self._outage = _Outage(fault, only_writes)
        self._testbed.note("outage", self.name, fault=fault, only_writes=only_writes)
        if not only_writes and fault != "hanging":
            self._close_streams()

    def heal(self) -> None:
        """End the outage, if there is one. The connections that have hung in it are reset."""
        if self._outage is None:
            return
        self._outage = None
        self._testbed.note("heal", self.name)
        while self._blocked:
            self._blocked.pop(0)()
        self._send_events()

    def _choose_fault(self, verb: str, *, is_about_lock: bool) -> Fault | None:
        if self._outage and not (self._outage.only_writes and verb in READS):
            return self._outage.fault
        trap = self._trap
        if trap is None or trap.verb != verb or not is_about_lock:
            return None
        self._trap = trap._replace(skips=trap.skips - 1) if trap.skips else None
        return None if trap.skips else trap.fault

    # ---- requests

    def _take_call(self, call: Call) -> None:
        if self._process is None:
            return
        self._process.read_output()  # A line that was printed before the request also precedes it in the trace.
        verb = call.attributes.verb
        is_about_lock = self._testbed.is_about_lock(call.attributes)
        if is_about_lock and not self.is_connected:
            self.is_connected = True
            if self._prepare:
                self._prepare()
        fault = self._choose_fault(verb, is_about_lock=is_about_lock)
        number = None
        if is_about_lock:
            number = next(self._numbers)
            self._testbed.note("request", self.name, request=number, verb=verb, fault=fault)
            call.response.add_done_callback(partial(self._note_abandonment, number))
        serve = partial(self._serve, call, number, self._observed)
        respond = partial(self._respond, call, number)
        match fault:
            case None:
                respond(*serve())
            case "lost":
                serve()
                respond(None)
            case "late-request":
                self._delayed.append(lambda: respond(*serve()))
            case "late-response":
                self._delayed.append(partial(respond, *serve()))
            case "hanging" | "stalled":
                if self._outage:
                    self._blocked.append(partial(respond, None))
            case _:
                respond(_make_error(fault, verb))

    def _serve(self, call: Call, number: int | None, observed: int) -> tuple[Response, int]:
        """Return the response, and the number of changes of the lock that it reveals."""
        testbed = self._testbed
        changes = testbed.changes
        response = testbed.serve(self.name, call.request, request=number, is_current=observed == changes)
        if testbed.changes > changes and testbed.record and testbed.record.holder:
            self.renewals += 1
        is_revealing = number is not None and (response.code < 300 or response.code == 404)
        return response, testbed.changes if is_revealing else 0

    def _respond(self, call: Call, number: int | None, response: Response | None, observed: int = 0) -> None:
        """Send a response, or without one reset the connection."""
        if call.response.done():
            return
        if number is not None:
            self._testbed.note("response", self.name, request=number, code=response and response.code, text=_explain(response))
        if response is None:
            call.response.set_exception(ConnectionReset())
            return
        self._observed = max(self._observed, observed)
        if isinstance(response.body, Watch):
            self._streams.append(Stream(0, response.body, call.resource))
            response = response._replace(body=self._streams[-1])
            self._send_events()
        call.respond(response)

    def _note_abandonment(self, number: int, response: asyncio.Future[Response]) -> None:
        if response.cancelled() and self._process:
            self._testbed.note("abandon", self.name, request=number)

    def _send_events(self) -> None:
        if self._outage and not self._outage.only_writes:
            return
        self._streams = [stream for stream in self._streams if not stream.has_ended]
        for stream in self._streams:
            for event in stream.watch.take(self._testbed.read_timestamp()):
                stream.send(event)
                self._observed = self._testbed.changes
            if stream.watch.has_ended:
                stream.close()

    def _close_streams(self) -> None:
        while self._streams:
            self._streams.pop().close()


def _explain(response: Response | None) -> str:
    """Return why the API server has rejected a request as invalid, or ""."""
    if response is None or response.code not in INVALID or not isinstance(response.body, dict):
        return ""
    return shortened(str(response.body.get("message", "")))


def _make_error(fault: Fault, verb: str) -> Response | None:
    match fault:
        case "409":
            error = ApiError(409, "AlreadyExists" if verb == "create" else "Conflict", "the object has been modified")
            return Response(409, error.status())
        case "429":
            error = ApiError(429, "TooManyRequests", "Too many requests, please try again later.", retry_after=1)
            return Response(429, error.status(), headers={"Retry-After": "1"})
        case "500":
            return Response(500, ApiError(500, "InternalError", "etcdserver: request timed out").status())
        case "502":
            return Response(502, "<html><body><h1>502 Bad Gateway</h1></body></html>", headers={"Content-Type": "text/html"})
    return None
