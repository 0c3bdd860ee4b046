"""Replays a counterexample of PySyncObj over real TCP connections on loopback, with the library's own transport.

This shows that a finding is no artifact of the in-memory transport that exploration and the default replay (scratch.py) use.

To control the order of messages, each pair of members is connected through a `Relay`, a small proxy. It forwards the first
message of a connection, by which the connecting member identifies itself, and holds all later ones until the schedule delivers
them. When a connection breaks, the held messages are lost. A delivery follows the library's loop: poll the sockets, then tick.

Two settings of the transport are changed: an idle connection never times out, and a broken one is reestablished immediately.
"""

import pickle
import select
import socket
import struct
import time
import zlib
from collections import Counter, deque
from collections.abc import Callable, Mapping
from itertools import combinations
from pathlib import Path
from types import ModuleType, TracebackType
from typing import Any

from kubeproof.conformance.nodes.narration import format_briefly
from kubeproof.conformance.nodes.node import Sent
from kubeproof.conformance.nodes.pysyncobj.node import convert_sent
from kubeproof.conformance.nodes.pysyncobj.process import Process, Settings, freeze_message
from kubeproof.conformance.nodes.pysyncobj.scratch_members import Members, NotDelivered

HOST = "127.0.0.1"
TIMES = {"connectionTimeout": 3600.0, "connectionRetryTime": 0.0}
WAIT_S = 10.0
"""The longest wait for a message or a connection."""
POLL_S = 0.001
"""The timeout of each poll."""
READ_BYTES = 1 << 16
LENGTH = struct.Struct("i")
"""The length that precedes each message (the package's tcp_connection.py)."""


class Channel:
    """One direction of a connection: whole messages, as they are on the wire. The first `_told` of them have been reported."""

    def __init__(self, source: socket.socket, target: socket.socket) -> None:
        self._source = source
        self._target = target
        self._read = b""
        self._held: deque[bytes] = deque()
        self._told = 0

    def count_held(self) -> int:
        """Read the available bytes, and return the number of messages held."""
        while select.select([self._source], [], [], 0)[0] and (read := self._source.recv(READ_BYTES)):
            self._read += read
        while len(self._read) >= LENGTH.size and len(self._read) >= (size := LENGTH.size + LENGTH.unpack_from(self._read)[0]):
            self._held.append(self._read[:size])
            self._read = self._read[size:]
        return len(self._held)

    def count_unreported(self) -> int:
        """Return the number of held messages that have not been reported."""
        return self.count_held() - self._told

    def report(self) -> list[Any]:
        """Return the held messages that have not been reported, and mark them as reported."""
        fresh = [_decode_message(framed) for framed in list(self._held)[self._told :]]
        self._told = len(self._held)
        return fresh

    def forward(self) -> Any:
        """Forward the oldest message, and return it."""
        framed = self._held.popleft()
        self._told = max(0, self._told - 1)
        self._target.sendall(framed)
        return _decode_message(framed)


class Relay:
    """A relay between two members: one connects to its `port`, the other listens at its own port."""

    def __init__(self, listens: int) -> None:
        self._listens = listens
        self._server = socket.create_server((HOST, 0))
        self.port: int = self._server.getsockname()[1]
        self._sockets: list[socket.socket] = []
        self.lines: tuple[Channel, Channel] | None = None
        """The directions from and to the member that connects; None until that member has identified itself."""
        self._greeting: tuple[Channel, Channel] | None = None

    def connect(self) -> None:
        """Accept a connection if there is one, and forward its first message as soon as it has arrived."""
        if not self._sockets and select.select([self._server], [], [], 0)[0]:
            one = self._server.accept()[0]
            other = socket.create_connection((HOST, self._listens))
            self._sockets = [one, other]
            self._greeting = Channel(one, other), Channel(other, one)
        if self._greeting is not None and self._greeting[0].count_held():
            self._greeting[0].forward()
            self.lines = self._greeting
            self._greeting = None

    def cut(self) -> None:
        """Break the connection."""
        for connection in self._sockets:
            connection.close()
        self._sockets = []
        self.lines = None
        self._greeting = None

    def close(self) -> None:
        self.cut()
        self._server.close()


class ConnectedProcess(Process):
    """An object with its own transport. `taken` counts the messages that have arrived."""

    def __init__(self, module: ModuleType, settings: Settings, number: int, journal: Path, nodes: list[Any]) -> None:
        own = nodes[number - 1].address
        super().__init__(module, settings, number, journal, nodes, bindAddress=own, **TIMES)
        self.taken = 0
        self._get("transport").setOnMessageReceivedCallback(self._take)

    def _take(self, sender: Any, message: Mapping[str, Any]) -> None:
        self._get("onMessageReceived")(sender, message)
        self.taken += 1

    def poll(self) -> None:
        """Handle the events on its sockets."""
        self._object._poller.poll(POLL_S)

    def is_connected(self, number: int) -> bool:
        return self.nodes[number - 1] in self._get("connectedNodes")


class ConnectedMembers(Members):
    """Members with ports of their own. Use it as a context manager, which closes them."""

    _processes: dict[int, ConnectedProcess]  # type: ignore[assignment]

    def __init__(self, settings: Settings, folder: Path) -> None:
        probes = [socket.create_server((HOST, 0)) for _ in range(settings.members)]
        ports = dict(enumerate([probe.getsockname()[1] for probe in probes], 1))
        self._addresses = {number: f"{HOST}:{port}" for number, port in ports.items()}
        self._relays: dict[tuple[int, int], Relay] = {}
        """The relays by the member that connects and the one that listens. The member with the greater address connects."""
        for pair in combinations(ports, 2):
            listens, connects = sorted(pair, key=self._addresses.__getitem__)
            self._relays[connects, listens] = Relay(ports[listens])
        for probe in probes:
            probe.close()
        super().__init__(settings, folder)
        self._connect()

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        super().__exit__(kind, error, trace)
        for relay in self._relays.values():
            relay.close()

    # ---- connections

    def _start(self, number: int) -> ConnectedProcess:
        nodes = [
            _make_peer(self._module, address, self._relays.get((number, other))) for other, address in self._addresses.items()
        ]
        return ConnectedProcess(self._module, self._settings, number, self._journals[number], nodes)

    def _restart(self, number: int) -> None:
        for pair in self._relays:
            if number in pair:
                self._cut(pair, but=number)
        super()._restart(number)
        self._connect()

    def _break(self, one: int, other: int) -> None:
        self._cut(next(pair for pair in self._relays if set(pair) == {one, other}))
        self._connect()

    def _cut(self, pair: tuple[int, int], but: int = 0) -> None:
        """Break a connection. Before there is a new one, the member that listens must notice."""
        self._relays[pair].cut()
        connects, listens = pair
        if listens != but:
            self._wait(lambda: not self._processes[listens].is_connected(connects), listens)

    def _connect(self) -> None:
        """Wait until all members are connected. Their own ticks connect them."""
        for process in self._processes.values():
            process.tick()
        if not self._wait(self._try_connecting, *self._processes):
            raise NotDelivered(f"members are not connected after {WAIT_S:g} s")

    def _try_connecting(self) -> bool:
        """Let the relays accept new connections, and return whether all members are connected."""
        for relay in self._relays.values():
            relay.connect()
        return all(
            relay.lines and self._processes[connects].is_connected(listens) and self._processes[listens].is_connected(connects)
            for (connects, listens), relay in self._relays.items()
        )

    def _get_channel(self, sender: int, receiver: int) -> Channel:
        forth = self._relays.get((sender, receiver))
        back = self._relays.get((receiver, sender))
        lines = (forth or back).lines  # type: ignore[union-attr]
        assert lines is not None
        return lines[0] if forth else lines[1]

    def _wait(self, done: Callable[[], bool], *polled: int) -> bool:
        """Poll these members until `done` holds, or `WAIT_S` have passed. Returns whether it holds."""
        deadline = time.monotonic() + WAIT_S
        while not (is_done := done()) and time.monotonic() < deadline:
            for number in polled:
                self._processes[number].poll()
        return is_done

    # ---- messages

    def _receive(self, number: int, sender: int, message: Sent) -> None:
        line = self._get_channel(sender, number)
        process = self._processes[number]
        if not line.count_held():
            raise NotDelivered(f"no message is in flight from member {sender}")
        passed = freeze_message(line.forward())
        taken = process.taken
        if passed != message.body:
            raise NotDelivered(f"the next message from member {sender} is {format_briefly(passed)}")
        if not self._wait(lambda: process.taken > taken, number):
            raise NotDelivered(f"a message from member {sender} does not arrive in {WAIT_S:g} s")

    def _collect_sent(self, number: int, receivers: tuple[int, ...]) -> tuple[Sent, ...]:
        """Return all messages that have reached the relays, after a limited wait for the expected ones."""
        expected = Counter(receivers)
        lines = {other: self._get_channel(number, other) for other in self._processes if other != number}
        self._wait(lambda: all(line.count_unreported() >= expected[other] for other, line in lines.items()), number)
        return tuple([convert_sent(other, message) for other, line in lines.items() for message in line.report()])


def _decode_message(framed: bytes) -> Any:
    return pickle.loads(zlib.decompress(framed[LENGTH.size :]))


def _make_peer(module: ModuleType, address: str, relay: Relay | None) -> Any:
    """Make the object by which a member addresses another one, with the relay's port if it connects through a relay."""

    class RelayedNode(module.TCPNode):  # type: ignore[misc, name-defined]
        @property
        def port(self) -> int:
            assert relay is not None
            return relay.port

    return module.TCPNode(address) if relay is None else RelayedNode(address)
