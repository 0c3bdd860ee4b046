"""Finds out whether the driver's client pings a silent connection of HTTP/2, and when it gives that up.

A real API server speaks HTTP/2, and that of the tests does not. So one copy of the driver gets a server that agrees on HTTP/2,
exchanges the settings, and then says nothing more (RFC 9113, sections 3.4, 4.1 and 6.7).

If that copy sends a ping, a standby that hangs on a dead connection is reported with the hazard `waits_for_ping` instead of a
violation. A leader that hangs gets this hazard only if the client closed the connection before the lock would have expired.
"""

import asyncio
from collections.abc import Callable
from contextlib import ExitStack, suppress

from kubeproof.conformance.conform.elector.driver import START_S
from kubeproof.conformance.conform.elector.process import Launcher
from kubeproof.conformance.operators.harness.sandbox.load import DelayMeter
from kubeproof.conformance.operators.harness.sandbox.process import ProcessTree
from kubeproof.conformance.systems.election.trace.events import Pings

SILENCE_S = 65
"""client-go pings after 30 s, and the official Java client after 60 s."""
POLL_S = 1
PREFACE_BYTES = 24
HEADER_BYTES = 9
SETTINGS = 4
PING = 6
ACK = 1


class SilentServer:
    """`pings` is what its connections have shown so far."""

    def __init__(self) -> None:
        self.pings: Pings | None = None
        self.has_client = False
        self.is_finished = False

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Observe one connection."""
        self.has_client = True
        try:
            if writer.get_extra_info("ssl_object").selected_alpn_protocol() == "h2":
                writer.write(_make_frame(SETTINGS, 0) + _make_frame(SETTINGS, ACK))
                await self._read_frames(reader)
            else:
                self.is_finished = True
        finally:
            writer.transport.abort()

    async def _read_frames(self, reader: asyncio.StreamReader) -> None:
        loop = asyncio.get_running_loop()
        opened = loop.time()
        first_ms = None
        with suppress(asyncio.IncompleteReadError, OSError):
            await reader.readexactly(PREFACE_BYTES)
            while True:
                header = await reader.readexactly(HEADER_BYTES)
                await reader.readexactly(int.from_bytes(header[:3]))
                if header[3] == PING and not header[4] & ACK and first_ms is None:
                    first_ms = int(1000 * (loop.time() - opened))
                    self.pings = self.pings or Pings(first_ms)
        if first_ms is not None and not self.is_finished:
            self.pings = Pings(first_ms, int(1000 * (loop.time() - opened)))
            self.is_finished = True


def _make_frame(kind: int, flags: int) -> bytes:
    """Return a frame of the connection itself, without a payload."""
    return bytes([0, 0, 0, kind, flags, 0, 0, 0, 0])


async def observe_pings(launcher: Launcher) -> Pings | None:
    """Return the pings of the driver, or None if it sends none."""
    silent = SilentServer()
    tls = launcher.make_tls_context()
    tls.set_alpn_protocols(["h2"])
    with ExitStack() as cleanup:
        seat = launcher.make_seat(cleanup)
        server = await asyncio.start_server(silent.serve, sock=seat.listener, ssl=tls)
        cleanup.callback(server.close)
        tree = launcher.start("driver-1", seat, lambda _line: None, cleanup)
        await _wait(tree, lambda: silent.has_client, START_S)
        await _wait(tree, lambda: silent.is_finished or not silent.has_client, SILENCE_S)
        return silent.pings


async def _wait(tree: ProcessTree, is_over: Callable[[], bool], timeout_s: float) -> None:
    """Wait until a condition holds or the process has exited. The time in which it has no processor does not count."""
    meter = DelayMeter(asyncio.get_running_loop().time)
    while timeout_s > 0 and not is_over() and not tree.has_exited():
        await asyncio.sleep(POLL_S)
        tree.find_children()
        timeout_s -= POLL_S - meter.measure_s(tree.pids)
