"""`kubeproof serve --masters N`: serves a simulated HA control plane to real clients, with failovers and other faults.

The cluster is that of `kubeproof simulate` (simulation/live.py), paced to real time (pace.py). Each control-plane node gets its
own HTTPS port and kubeconfig context, so a client can experience one API server lagging or failing. This module is the bridge
between asyncio requests and the callbacks of the simulation.
"""

import asyncio
import gc
import tempfile
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from secrets import token_hex, token_urlsafe
from typing import Any, NamedTuple

from msgspec import UNSET

from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.conformance.serve.application import Application
from kubeproof.conformance.serve.credentials import generate_certificate, write_certificate, write_kubeconfig
from kubeproof.conformance.serve.https import TlsFiles, format_listener_url, listen, serve_https
from kubeproof.conformance.serve.pace import Pace, note_fault
from kubeproof.conformance.serve.process import GARBAGE_THRESHOLDS
from kubeproof.conformance.serve.run_file import open_runs, redact_rejected_request
from kubeproof.conformance.systems.kubernetes.simulation.bugs import FINALIZER_RACES
from kubeproof.conformance.systems.kubernetes.simulation.live import ELECTED_MS, LiveCluster, LiveOptions
from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan
from kubeproof.impl.apiserver.access import Authorization, digest
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.tokens import is_signed
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.control_plane.connection import RemoteWatch


class Options(NamedTuple):
    """The options of `kubeproof serve --masters`.

    `port` is that of the first control-plane node; 0 is any free one. `out` and `complete_out` are as in server.py.

    `without` are components that run elsewhere, by the names of their leases.
    """

    plan: Plan
    without: tuple[str, ...] = ()
    address: str = "127.0.0.1"
    port: int = 0
    kubeconfig: str | None = None
    out: str | None = None
    complete_out: str | None = None
    authorization: Authorization = "AlwaysAllow"
    coordinates_elections: bool = False


class OpenWatch:
    """A watch of a client (application.py). Servers of a simulated cluster send no bookmarks besides the first."""

    def __init__(self, watch: RemoteWatch, close: Callable[[], None]) -> None:
        self.take = watch.take
        self.close = close
        self._watch = watch

    @property
    def notify(self) -> Callable[[], None]:
        """Called when there are events."""
        return self._watch.notify

    @notify.setter
    def notify(self, notify: Callable[[], None]) -> None:
        self._watch.notify = notify

    @property
    def has_ended(self) -> bool:
        """Whether there will be no more events."""
        return self._watch.has_ended

    def next_bookmark(self, _now: float, _end: float) -> None:
        """Schedule no bookmark."""


class ControlPlanePort:
    """Forwards the requests at one port to its control-plane node. It implements `RequestHandler` of application.py."""

    def __init__(self, cluster: LiveCluster, number: int, changed: Callable[[], None], token_key: str) -> None:
        self._cluster = cluster
        self._number = number
        self._changed = changed
        self._token_key = token_key

    async def respond(self, request: Request) -> tuple[int, Response]:
        """Wait for the response to a request."""
        credentials = request.headers.get("authorization")
        if credentials and not is_signed(credentials.partition(" ")[2].strip(), self._token_key):
            request = redact_rejected_request(request)  # the Run has the request before the server has rejected it
        response: asyncio.Future[Response] = asyncio.get_running_loop().create_future()
        number = self._cluster.send(self._number, request, partial(_resolve, response))
        self._changed()
        found = await response
        if isinstance(found.body, RemoteWatch):
            found = found._replace(body=OpenWatch(found.body, partial(self._cluster.close, self._number, number)))
        return number, found

    def take_events(self, _number: int, watch: OpenWatch, *, with_bookmark: bool = False) -> list[Event]:  # noqa: ARG002
        """Return the events of a watch since the last call."""
        return watch.take("")


def _resolve(response: asyncio.Future[Response], found: Response) -> None:
    if not response.done():  # the client may have gone
        response.set_result(found)


class PortRouter:
    """Routes each request to the ASGI application of its port."""

    def __init__(self, applications: Mapping[int, Application]) -> None:
        self._applications = applications

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        """Serve one request."""
        await self._applications[scope["server"][1]](scope, receive, send)

    def stop(self) -> None:
        """End all watches."""
        for application in self._applications.values():
            application.stop()


def serve(options: Options, ready: Callable[[Mapping[str, str], Path], None]) -> None:
    """Serve until SIGTERM or Ctrl-C. `ready` gets the URL of each API server and the kubeconfig. Raises InvalidInput."""
    gc.set_threshold(*GARBAGE_THRESHOLDS)
    with interrupt_on_signals(), ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kubeproof-")))
        numbers = range(options.plan.masters)
        listeners = [stack.enter_context(listen(options.address, options.port and options.port + number)) for number in numbers]
        begin_s = round(time.time() - ELECTED_MS / 1000, 3)
        file, hashed = stack.enter_context(open_runs(options.out, options.complete_out))
        token_key = token_hex(32)  # one from the seed would be that of every other server with this seed
        token = token_urlsafe(32)
        live = LiveOptions(
            begin_s, options.without, token_key, options.authorization, digest(token), options.coordinates_elections or UNSET
        )
        # Real clients meet the release's races. The Run names them, so Runs without them still replay.
        plan = options.plan._replace(bugs=tuple(dict.fromkeys((*options.plan.bugs, *FINALIZER_RACES))))
        cluster = LiveCluster(plan, live, file, note_fault, hashed)
        cluster.world.run(ELECTED_MS)
        urls = {f"cp-{number}": format_listener_url(listener) for number, listener in enumerate(listeners, 1)}
        identity = generate_certificate(options.address, datetime.now(UTC))
        kubeconfig = Path(options.kubeconfig or folder / "kubeconfig")
        write_kubeconfig(kubeconfig, urls, identity.certificate, token)
        pace = Pace(cluster.world)
        ports = [listener.getsockname()[1] for listener in listeners]
        masters = [ControlPlanePort(cluster, number, pace.wake, token_key) for number in numbers]
        front = PortRouter({port: Application(master, token) for port, master in zip(ports, masters, strict=True)})
        files = TlsFiles(*write_certificate(identity, folder))
        serve_https(front, listeners, files, lambda: ready(urls, kubeconfig), pace.run)
        cluster.stop()
