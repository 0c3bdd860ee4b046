"""The reference's API server for one batch. It runs in a thread of the worker, and serves the components over HTTPS."""

import asyncio
import secrets
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import closing, contextmanager
from datetime import UTC, datetime
from functools import partial
from random import Random
from threading import Event
from typing import Any

from kubeproof.conformance.conform.corpus.traffic import Traffic
from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.serve.application import Application
from kubeproof.conformance.serve.components import Components
from kubeproof.conformance.serve.credentials import generate_certificate, write_certificate
from kubeproof.conformance.serve.handler import Clock, Handler, read_timestamp
from kubeproof.conformance.serve.https import TlsFiles, format_listener_url, listen, serve_https
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.systems.kubernetes.corpus.families import Family
from kubeproof.conformance.systems.kubernetes.corpus.reference import find_controllers, list_writes, make_settings
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver import run_events
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from kubeproof.impl.release import Release
from kubeproof.impl.store import records

CALL_S = 300
"""After so long, the thread of the server has failed."""


class ReferenceServer:
    """The `Server` of a release. It also runs the reference's controllers of some `families`."""

    def __init__(self, traffic: Traffic, release: Release, families: Collection[Family], guard: Guard, url: str) -> None:
        self.url = url
        self.token = secrets.token_hex()
        self.identity = generate_certificate(LOOPBACK, datetime.now(UTC))
        self.guard = guard
        self.loop = Future[asyncio.AbstractEventLoop]()
        self.handler = _Handler(traffic, release)
        self._release = release
        self._controllers = [controller for family in sorted(families) for controller in find_controllers(family)]
        self._components = Components((), self.handler, time.time)

    def send(self, request: Request) -> Response:
        """Send a request as the user."""
        return self._call(partial(self.handler.read, request))

    def list_pids(self) -> list[int]:
        """It has no process of its own."""
        return []

    def catch_up(self) -> None:
        """It reports each write before it responds, so only the current request has to end."""
        self._call(lambda: None)

    def start_components(self) -> None:
        """Have the reference's controllers start when a program does, and do their first work before it reads anything."""
        if self._controllers:
            self.handler.before_next_request = self._start_controllers

    def stop_components(self) -> None:
        """Stop the reference's controllers."""
        self._call(partial(self._components.stop, CONTROLLER_MANAGER))

    async def run(self) -> None:
        """Run beside the HTTP server, for as long as that does."""
        self.loop.set_result(asyncio.get_running_loop())
        await self._components.run()

    def _start_controllers(self) -> None:
        self._components.start(CONTROLLER_MANAGER, partial(ControllerManager, self._controllers, release=self._release))
        self._components.converge()

    def _call[Value](self, function: Callable[[], Value]) -> Value:
        """Call a function in the server's thread."""

        async def call() -> Value:
            return function()

        return asyncio.run_coroutine_threadsafe(call(), self.loop.result()).result(CALL_S)


@contextmanager
def start_reference_server(traffic: Traffic, release: Release, families: Collection[Family]) -> Iterator[ReferenceServer]:
    """Serve during a block."""
    stop = Event()
    with closing(Guard()) as guard, listen(LOOPBACK, 0) as listener, ThreadPoolExecutor(1, "kubeproof-corpus") as thread:
        server = ReferenceServer(traffic, release, families, guard, format_listener_url(listener))
        application = Application(server.handler, server.token, warn=lambda _warning: None)
        files = TlsFiles(*write_certificate(server.identity, guard.folder))
        serving = thread.submit(serve_https, application, [listener], files, lambda: None, server.run, stop)
        try:
            either: list[Future[Any]] = [serving, server.loop]
            wait(either, return_when=FIRST_COMPLETED)
            if not serving.done():
                yield server
        finally:
            stop.set()
            serving.result()
        if server.handler.first_crash:
            raise server.handler.first_crash


class _ApiServer(Alone):
    def __init__(self, traffic: Traffic, clock: Clock, release: Release) -> None:
        self._traffic = traffic
        super().__init__(clock, Random(secrets.randbits(32)), libraries=LIBRARIES, settings=make_settings(release))

    def after_write(self, events: Sequence[records.Event]) -> None:
        super().after_write(events)
        for kind, value, is_gone in list_writes(events):
            self._traffic.note(kind, value, is_gone=is_gone)


class _Handler(Handler):
    """Shows the requests of the components to the traffic first. `read` is for those of the user."""

    def __init__(self, traffic: Traffic, release: Release) -> None:
        self.before_next_request: Callable[[], None] | None = None
        self._traffic = traffic
        clock = Clock(read_timestamp)
        recording = Recording(None, run_events.Options(seed=0, time=clock.time))
        super().__init__(_ApiServer(traffic, clock, release), clock, lambda: None, recording)

    def read(self, request: Request) -> Response:
        return super().handle(request)[1]

    def handle(self, request: Request) -> tuple[int, Response]:
        response = self._traffic.intercept(request, self.read)
        return (0, response) if response else super().handle(request)

    async def respond(self, request: Request) -> tuple[int, Response]:
        if self.before_next_request:
            self.before_next_request()
            self.before_next_request = None
        response = self._traffic.intercept(request, self.read)
        return (0, response) if response else await super().respond(request)
