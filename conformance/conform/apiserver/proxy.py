"""The proxy between one API server and its store, which injects the faults of that link.

gRPC sends all calls over one HTTP/2 connection, so a TCP proxy could only disturb them together. This one reads the frames
(RFC 9113), and can hold those of the watches, or of a single call, while the others pass. It never reorders headers, whose
compression has a state. So it needs no more of HTTP/2 than the frame header, and works with any store that has etcd's API.
hyperframe would replace only the line that reads that header, and it rejects frames that a proxy has to pass on.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from threading import Thread
from typing import NamedTuple

from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK

PREFACE_SIZE = 24
HEADER_SIZE = 9
DATA = 0
HEADERS = 1
END_STREAM = 1
LARGER_WINDOW = bytes.fromhex("000004 08 00 00000000 10000000")
"""A WINDOW_UPDATE of 256 MB for the connection. Without it, held events would use up the window of the other calls."""
PROGRESS_REQUEST = bytes.fromhex("00 00000002 1a00")
"""The gRPC message of a WatchRequest with an empty `progress_request`."""


class Frame(NamedTuple):
    """A frame of HTTP/2. `content` includes its header."""

    type: int
    ends_stream: bool
    stream: int
    content: bytes


@dataclass
class Trap:
    """Holds the call with this `number` among those that contain a key, before it reaches the store."""

    key: bytes
    number: int
    calls: int = 0

    @property
    def is_sprung(self) -> bool:
        return self.calls >= self.number


class Disturbance(NamedTuple):
    """What the proxy does to the link. By default it does nothing."""

    delay_s: float = 0
    is_cut: bool = False
    holds_watches: bool = False
    trap: Trap | None = None


@dataclass
class _Direction:
    """The receiver at one end of a connection, and by stream the frames that are held for it."""

    writer: asyncio.StreamWriter
    held: dict[int, list[bytes]] = field(default_factory=dict)

    def send(self, frames: list[bytes]) -> None:
        if not self.writer.is_closing():
            self.writer.write(b"".join(frames))

    def release(self) -> None:
        while self.held:
            self.send(self.held.popitem()[1])


class Proxy:
    """Listens on a `port` of loopback, and forwards to that of the store. It runs in a thread of its own."""

    def __init__(self, store_port: int) -> None:
        self.store_port = store_port
        self.watch_requests = 0
        self.progress_requests = 0
        self._disturbance = Disturbance()
        self._directions: list[_Direction] = []
        self._loop = asyncio.new_event_loop()
        self._thread = Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        starting = asyncio.start_server(self._serve, LOOPBACK, 0, backlog=1024)
        self._server = asyncio.run_coroutine_threadsafe(starting, self._loop).result()
        self.port: int = self._server.sockets[0].getsockname()[1]

    @contextmanager
    def disturb(self, disturbance: Disturbance) -> Iterator[None]:
        """Disturb the link for a block. What was held is then delivered."""
        self._call(lambda: self._change(disturbance))
        try:
            yield
        finally:
            self._call(lambda: self._change(Disturbance()))

    def reset(self) -> None:
        """Break all connections. What was held is lost."""
        self._call(self._abort)

    def close(self) -> None:
        """Stop listening, and end the thread."""

        async def finish() -> None:
            self._server.close()
            self._change(Disturbance(is_cut=True))
            await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()}, return_exceptions=True)

        asyncio.run_coroutine_threadsafe(finish(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _call(self, function: Callable[[], None]) -> None:
        async def call() -> None:
            function()

        asyncio.run_coroutine_threadsafe(call(), self._loop).result()

    def _change(self, disturbance: Disturbance) -> None:
        self._disturbance = disturbance
        if disturbance.is_cut:
            self._abort()
        for direction in self._directions:
            direction.release()

    def _abort(self) -> None:
        for direction in self._directions:
            direction.writer.transport.abort()

    async def _serve(self, from_server: asyncio.StreamReader, server: asyncio.StreamWriter) -> None:
        try:
            from_store, store = await asyncio.open_connection(LOOPBACK, self.store_port)
        except OSError:
            server.transport.abort()
            return
        to_store = _Direction(store)
        to_server = _Direction(server)
        self._directions += to_store, to_server
        if self._disturbance.is_cut:
            self._abort()
        watches: set[int] = set()
        await asyncio.gather(
            self._forward_requests(from_server, to_store, watches), self._forward_responses(from_store, to_server, watches)
        )
        self._directions.remove(to_store)
        self._directions.remove(to_server)

    async def _forward_requests(self, reader: asyncio.StreamReader, to_store: _Direction, watches: set[int]) -> None:
        with suppress(OSError, EOFError):
            # The client's settings must be its first frame.
            start = await reader.readexactly(PREFACE_SIZE + HEADER_SIZE)
            settings = await reader.readexactly(int.from_bytes(start[PREFACE_SIZE:][:3]))
            to_store.send([start, settings, LARGER_WINDOW])
            async for frames in _read_frames(reader):
                passing: list[bytes] = []
                for frame in frames:
                    if frame.type == DATA:
                        self._inspect_request(frame, to_store, watches)
                    to_store.held.get(frame.stream, passing).append(frame.content)
                to_store.send(passing)
        to_store.writer.transport.abort()

    def _inspect_request(self, frame: Frame, to_store: _Direction, watches: set[int]) -> None:
        trap = self._disturbance.trap
        if trap and frame.stream not in watches and trap.key in frame.content:
            trap.calls += 1
            if trap.calls == trap.number:
                to_store.held[frame.stream] = []
        # A watch is the only call whose requests never end.
        if frame.ends_stream:
            watches.discard(frame.stream)
            return
        watches.add(frame.stream)
        self.watch_requests += 1
        if frame.content[HEADER_SIZE:] == PROGRESS_REQUEST:
            self.progress_requests += 1

    async def _forward_responses(self, reader: asyncio.StreamReader, to_server: _Direction, watches: set[int]) -> None:
        with suppress(OSError):
            async for frames in _read_frames(reader):
                if self._disturbance.delay_s:
                    await asyncio.sleep(self._disturbance.delay_s)
                passing = []
                for frame in frames:
                    if frame.type == DATA and frame.stream in watches and self._disturbance.holds_watches:
                        to_server.held.setdefault(frame.stream, []).append(frame.content)
                        continue
                    if frame.type == HEADERS:  # The trailers of a stream can neither wait nor overtake its data.
                        passing += to_server.held.pop(frame.stream, [])
                    passing.append(frame.content)
                to_server.send(passing)
        to_server.writer.transport.abort()


async def _read_frames(reader: asyncio.StreamReader) -> AsyncIterator[list[Frame]]:
    """Yield the frames that have arrived together."""
    buffer = bytearray()
    while chunk := await reader.read(1 << 16):
        buffer += chunk
        frames = []
        while len(buffer) >= (size := HEADER_SIZE + int.from_bytes(buffer[:3])):
            frames.append(Frame(buffer[3], bool(buffer[4] & END_STREAM), int.from_bytes(buffer[5:9]), bytes(buffer[:size])))
            del buffer[:size]
        yield frames
