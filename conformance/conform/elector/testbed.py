"""The API server of one test of an elector, and the trace of everything that happens to its lock.

All requests are served in one event loop, so the order of the trace is that of the store.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from random import Random
from typing import Any

from kubeproof.conformance.conform.elector.locks import DURATION, RESOURCES, LockFormat, read_spec, recognise_lock
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.election.trace.events import ADMIN, Action, Arguments, Event, Record, Timers
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import seconds, timestamp

LINES_MAX = 1000


class Unfinished(Exception):
    """A test cannot get to its fault, for the reason in the message."""


class Testbed:
    """`epoch` is the wall-clock time at which the loop's clock is 0. Without a `lock`, the first that gets a holder is taken."""

    __test__ = False

    def __init__(self, timers: Timers, epoch: float, lock: LockFormat | None) -> None:
        self.timers = timers
        self.lock = lock
        self.events: list[Event] = []
        self.output = deque[str](maxlen=LINES_MAX)
        """The last lines that the drivers have printed, each with its time."""
        self.stored: Object | None = None
        """The lock as it is stored."""
        self.record: Record | None = None
        self.changes = 0
        """How often the record has changed."""
        self.on_write: list[Callable[[], None]] = []
        self._loop = asyncio.get_running_loop()
        self._epoch = epoch
        self._started = self._loop.time()
        self._spec: Object | None = None
        self._has_changed = asyncio.Event()
        self._server = Alone(self.read_timestamp, Random(0), libraries=LIBRARIES)

    @property
    def duration_ms(self) -> int:
        """The duration in the present record, or 0."""
        return (self.record or Record()).duration_ms or 0

    def read_wall_clock(self) -> float:
        """Return the seconds since 1970."""
        return self._epoch + self._loop.time()

    def read_timestamp(self) -> str:
        """Return the time as metadata has it."""
        return timestamp(self.read_wall_clock())

    def note(self, action: Action, actor: str, **arguments: Any) -> None:
        """Add an event to the trace, unless the test has ended."""
        if self.events and self.events[-1].action == "end":
            return
        time_ms = int(1000 * (self._loop.time() - self._started))
        self.events.append(Event(action=action, actor=actor, time_ms=time_ms, args=Arguments(**arguments)))
        self._has_changed.set()

    def note_output(self, actor: str, line: str) -> None:
        """Keep a line that a driver has printed."""
        self.output.append(f"{self._loop.time() - self._started:5.1f} s  {actor}  {conceal_output(line)}")

    async def wait(self, condition: Callable[[], object], timeout_s: float) -> bool:
        """Wait until a condition holds after some event, but not for longer than a time. Return whether it holds."""
        try:
            async with asyncio.timeout(timeout_s):
                while not condition():
                    self._has_changed.clear()
                    await self._has_changed.wait()
        except TimeoutError:
            return bool(condition())
        return True

    def is_about_lock(self, attributes: Attributes) -> bool:
        """Return whether a request may read or write the lock. Lists, watches and creations have no name."""
        if self.lock is None:
            return any(attributes.resource == resource.plural for resource in RESOURCES.values())
        return attributes.resource == self.lock.resource.plural and attributes.name in ("", self.lock.name)

    def serve(self, actor: str, request: Request, /, **arguments: Any) -> Response:
        """Respond to a request. If it changes the record of the lock, that becomes a `write` with these arguments."""
        response = self._server.handle(request)
        if request.method != "GET" and response.code < 300:
            self.lock = self.lock or recognise_lock(response.body)
            self._note_change(actor, arguments)
            for notify in self.on_write:
                notify()
        return response

    def write(self, actor: str, spec: Object) -> Response:
        """Replace the record, or create the lock."""
        assert self.lock is not None
        value = self.lock.encode(spec, self.stored)
        if self.stored is None:
            return self.serve(actor, requests.create(self.lock.resource.path(self.lock.namespace), value))
        return self.serve(actor, requests.replace(self.lock.path, value))

    def delete(self) -> None:
        """Delete the lock."""
        assert self.lock is not None
        self.serve(ADMIN, requests.delete_by_name(self.lock.path))

    def _note_change(self, actor: str, arguments: dict[str, Any]) -> None:
        if self.lock is None:
            return
        response = self._server.handle(requests.get(self.lock.path))
        self.stored = response.body if response.code == 200 else None
        spec = self.stored and read_spec(self.stored)
        if spec == self._spec:  # Other candidates would not take that for a renewal.
            return
        self._spec = spec
        self.record = None if spec is None else self._convert_spec(spec)
        self.changes += 1
        self.note("write", actor, record=self.record, **arguments)

    def _convert_spec(self, spec: Object) -> Record:
        duration_ms = 1000 * spec[DURATION] if DURATION in spec else None
        renew_time_ms = None
        if "renewTime" in spec:
            renew_time_ms = round(1000 * (seconds(spec["renewTime"]) - self._epoch - self._started))
        return Record(spec.get("holderIdentity", ""), duration_ms, renew_time_ms)
