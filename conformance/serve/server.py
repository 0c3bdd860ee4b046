"""The entry point of `kubeproof serve`: assembles a cluster with one API server, and serves it until it is stopped.

`run` opens the port, the store and the trace, and writes a kubeconfig with a new certificate and token. It starts the built-in
components, applies the manifests of `--apply`, and lets the cluster converge. Only then does it accept HTTPS requests and
report that it is ready.
"""

import asyncio
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from random import Random
from secrets import randbits, token_urlsafe
from threading import Event
from typing import NamedTuple

from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.conformance.serve.application import Application
from kubeproof.conformance.serve.components import Components
from kubeproof.conformance.serve.credentials import NAME, generate_certificate, write_certificate, write_kubeconfig
from kubeproof.conformance.serve.destinations import Destinations
from kubeproof.conformance.serve.handler import Clock, Handler, read_timestamp
from kubeproof.conformance.serve.https import TlsFiles, format_listener_url, listen, serve_https
from kubeproof.conformance.serve.journal import Journal
from kubeproof.conformance.serve.manifests import Manifest, apply
from kubeproof.conformance.serve.pausing import Pausing
from kubeproof.conformance.serve.pod_streams import PodStreams
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.serve.run_file import open_runs
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver import run_events
from kubeproof.impl.apiserver.access import Access, Authorization, digest
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.client.coordination import make_coordinator
from kubeproof.impl.client.process import Start
from kubeproof.impl.node.stand_in import StandIn
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.store import Server

SEED_BITS = 53
"""JSON readers keep such integers exactly."""


class Options(NamedTuple):
    """The options of `kubeproof serve`. `port` 0 is any free one. Without `data` the store is in memory.

    `out` is the file for a Run without confidential values, and `complete_out` for one with them. `components` returns what
    runs with the API server, given `root_ca`, `hashed` and `release`. `stand_in` responds to `logs` and `exec`.
    `manifests` are applied before the server is ready.
    """

    address: str = "127.0.0.1"
    port: int = 0
    kubeconfig: str | None = None
    data: str | None = None
    out: str | None = None
    complete_out: str | None = None
    components: Callable[..., Iterable[Start]] = lambda **_: ()
    authorization: Authorization = "AlwaysAllow"
    stand_in: StandIn | None = None
    manifests: Sequence[Manifest] = ()
    webhooks: Destinations = Destinations()
    release: Release = DEFAULT_RELEASE
    coordinates_elections: bool = False


def serve(options: Options, ready: Callable[[str, Path], None]) -> None:
    """Serve until SIGTERM or Ctrl-C. `ready` is called with the URL and the kubeconfig. Raises InvalidInput."""
    with interrupt_on_signals():
        run(options, ready)


def run(options: Options, ready: Callable[[str, Path], None], until: Event | None = None) -> None:
    """Serve until a signal, or in another thread than the main one until an event is set. Raises InvalidInput."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kubeproof-")))
        listener = stack.enter_context(listen(options.address, options.port))
        journal = Journal(options.data) if options.data else None
        if journal:
            stack.callback(journal.close)
        store = journal.store if journal else Server.alone()
        clock = Clock(read_timestamp)
        seed = randbits(SEED_BITS)
        output, hashed = stack.enter_context(open_runs(options.out, options.complete_out))
        token = token_urlsafe(32)
        access = Access(options.authorization, digest(token))
        start = run_events.Options(
            seed=seed,
            time=clock.time,
            revision=store.store.revision,
            release=options.release,
            exact_definitions=True,
            exact_grace_periods=True,
            **access._asdict(),
        )
        if options.coordinates_elections:
            start.coordinates_elections = True
        settings = Settings(release=options.release, coordinates_elections=options.coordinates_elections)
        recording = Recording(output, start)
        alone = Alone(clock, Random(seed), store, libraries=LIBRARIES, access=access, settings=settings)
        save = journal.sync if journal else _save_nothing
        save()
        handler = Handler(alone, clock, save, recording, options.webhooks)
        url = format_listener_url(listener)
        identity = generate_certificate(options.address, datetime.now(UTC))
        kubeconfig = Path(options.kubeconfig or folder / "kubeconfig")
        write_kubeconfig(kubeconfig, {NAME: url}, identity.certificate, token)

        starts = options.components(root_ca=identity.certificate.decode(), hashed=hashed, release=options.release)
        if options.coordinates_elections:
            starts = (*starts, make_coordinator(time.time))
        components = Components([partial(Pausing, starter, handler) for starter in starts], handler, time.time)
        components.converge(syncs=True)
        for manifest in options.manifests:
            apply(manifest, lambda request: handler.handle(request)[1])
            components.converge()
        handler.require_intact()

        async def run_background() -> None:
            await asyncio.gather(components.run(), handler.compact_regularly(), handler.wait_for_failure())

        application = Application(handler, token, PodStreams(options.stand_in, alone.handle) if options.stand_in else None)
        files = TlsFiles(*write_certificate(identity, folder))
        serve_https(application, [listener], files, lambda: ready(url, kubeconfig), run_background, until)
        if handler.first_crash:
            raise handler.first_crash  # Otherwise tests would pass on a cluster in which a controller did not work.


def _save_nothing() -> None:
    """Without a folder there is nothing to save."""
