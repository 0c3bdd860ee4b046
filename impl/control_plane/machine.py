"""Machines and their processes. A machine has a clock of its own; its processes fail together, or one by one."""

from collections.abc import Callable
from math import ceil
from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.control_plane.steps import Steps
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World

BEGIN_S = 1_767_225_600.0
"""The time at which a simulated world begins: 2026-01-01T00:00:00Z."""
RESET_MS = 2
"""The time after which a client notices that a process has ended whose machine still runs."""
KEEPALIVE_MS = 15_000
"""The time after which both sides of a connection notice that it is dead, with short timeouts. Otherwise see keepalive.py."""


STALL_MS = 1000
"""A server that has stood still for longer notices it by its clock."""

Action = tuple[int, Callable[..., object], tuple[Any, ...]]
"""Something that waits for a process: the number of its start, a function and its arguments."""


class Machine:
    """Timers go by a clock that is never set, only faster or slower than others. `ahead_s` is the error of the wall clock."""

    def __init__(self, world: World, name: str, begin_s: float = BEGIN_S) -> None:
        self.world, self.name = world, name
        self.is_up, self.ahead_s = True, 0.0
        self.is_lost = False
        """Whether it is off for good."""
        self._rate, self._since_ms, self._time_s = 1.0, 0, begin_s

    @property
    def now(self) -> float:
        """The time for timers, in seconds."""
        return self._time_s + (self.world.now_ms - self._since_ms) * self._rate / 1000

    @property
    def wall(self) -> float:
        """The time that others see."""
        return self.now + self.ahead_s

    @property
    def rate(self) -> float:
        """How fast the clock goes."""
        return self._rate

    @rate.setter
    def rate(self, rate: float) -> None:
        self._time_s, self._since_ms, self._rate = self.now, self.world.now_ms, rate


class Connections:
    """The network between processes, whose connections break as a whole: no message is lost in the middle of a stream."""

    def __init__(
        self,
        world: World,
        network: Network,
        release: Release = DEFAULT_RELEASE,
        *,
        is_fenced: bool = False,
        has_short_timeouts: bool = False,
    ) -> None:
        self.release = release
        self.is_fenced = is_fenced
        self.has_short_timeouts = has_short_timeouts
        """These two are as in the Options of the cluster."""
        self.network, self._world = network, world
        self.processes: dict[str, Process] = {}
        self._broken: set[frozenset[str]] = set()
        self.unanswered: Callable[[Request], object] = lambda _: None
        """Called with each write whose client learns that its outcome is unknown."""
        self.taps: list[Callable[[str, str, Any], object]] = []
        """Called with the sender, the receiver and each message that is sent, whether it will arrive or not."""
        self.intercept: Callable[[str, str, Any], bool] | None = None
        """Called like a tap. It returns whether it keeps the message, which it may `transmit` later."""
        self.responded: Callable[[str, Request, Response], object] = lambda *_: None
        """Called with each client that gets a response, or gives up a request."""
        self.steps = Steps()

    def on(self, machine: Machine) -> list[Process]:
        """The processes of a machine."""
        return [each for each in self.processes.values() if each.machine is machine]

    def are_linked(self, one: str, other: str) -> bool:
        """Whether packets pass between the machines of two processes."""
        return self.processes[one].machine.is_up and self.processes[other].machine.is_up and not self.network.is_cut(one, other)

    def is_silent(self, client: str, server: str) -> bool:
        """Whether a client gets neither a response nor a reset."""
        return self.processes[server].is_paused or not self.are_linked(client, server)

    def send(self, sender: str, receiver: str, message: Any) -> None:
        """Send a message over the connection between two processes, unless that is about to break."""
        for tap in self.taps:
            tap(sender, receiver, message)
        if not (self.intercept and self.intercept(sender, receiver, message)):
            self.transmit(sender, receiver, message)

    def transmit(self, sender: str, receiver: str, message: Any) -> None:
        """Hand a message that was sent to the network."""
        pair = frozenset((sender, receiver))
        if self._broken and pair in self._broken:
            return
        if not self.network.send(sender, receiver, message):
            self._break(sender, receiver, KEEPALIVE_MS)

    def lost(self, _what: str, sender: Any, receiver: Any, _message: Any) -> None:
        """Handle a message for a process that does not run (sim/network.py, Observer)."""
        if (process := self.processes.get(receiver)) and not process.is_running:
            self._lose(sender, process)

    def ended(self, process: Process) -> None:
        """Break the connections of a process that has ended."""
        for other in [*self.processes.values()]:
            if other.is_running and process.name in other.peers:
                self._lose(other.name, process)

    def paused(self, process: Process) -> None:
        """Handle the pause of a process. Its connections stay."""

    def reset(self, one: str, other: str) -> None:
        """End a connection, for both sides."""
        self._break(one, other, RESET_MS)

    def _lose(self, client: str, process: Process) -> None:
        self._break(client, process.name, RESET_MS if process.machine.is_up else KEEPALIVE_MS)

    def _break(self, one: str, other: str, after_ms: int) -> None:
        pair = frozenset((one, other))
        if pair not in self._broken:
            self._broken.add(pair)
            self._world.after(after_ms, self._broke, one, other)

    def _broke(self, one: str, other: str) -> None:
        self._broken.discard(frozenset((one, other)))
        for process, peer in ((self.processes[one], other), (self.processes[other], one)):
            process.peers.pop(peer, None)
            process.do(process.disconnected, peer)


class Process:
    """A program on a machine. While it is paused, everything that happens to it waits."""

    def __init__(self, name: str, machine: Machine, connections: Connections) -> None:
        self.name, self.machine, self.connections = name, machine, connections
        self.is_running = False
        self.peers: dict[str, None] = {}
        """The processes with which it has connections."""
        self._boot = 0
        self._waiting: list[Action] | None = None
        self.paused_at_ms = 0
        self.resumed_at_ms = 0
        connections.processes[name] = self

    @property
    def is_paused(self) -> bool:
        """Whether it runs, but stands still."""
        return self._waiting is not None

    @property
    def endpoints(self) -> tuple[Any, ...]:
        """Its names in the network."""
        return (self.name,)

    def start(self) -> None:
        """Start it, if its machine is up and it does not run."""
        if self.machine.is_up and not self.is_running:
            self._boot += 1
            self.is_running = True
            self.connections.network.attach(self.name, self._arrive)
            self.begin()

    def crash(self) -> None:
        """End it at once: what is only in memory is lost."""
        if self.is_running:
            self.is_running, self._waiting = False, None
            self._boot += 1
            self.connections.network.detach(self.name)
            self.peers.clear()
            self.end()
            self.connections.ended(self)

    def pause(self) -> None:
        """Stop it, as SIGSTOP does."""
        if self.is_running and self._waiting is None:
            self._waiting = []
            self.paused_at_ms = self.machine.world.now_ms
            self.connections.paused(self)

    def resume(self) -> None:
        """Let it go on."""
        if self.is_paused:
            self.resumed_at_ms = self.machine.world.now_ms
        waiting, self._waiting = self._waiting or (), None
        if waiting and self.machine.world.now_ms - self.paused_at_ms > STALL_MS:
            waiting = self.after_stall(waiting)
        for boot, action, arguments in waiting:
            self._run(boot, action, arguments)

    def after(self, seconds: float, action: Callable[..., object], *arguments: Any) -> None:
        """Run an action when the clock of the machine has advanced, unless the process has ended by then."""
        self.machine.world.after(max(0, ceil(seconds * 1000 / self.machine.rate)), self._run, self._boot, action, arguments)

    def do(self, action: Callable[..., object], *arguments: Any) -> None:
        """Run an action now, or when the process goes on."""
        if self.is_running:
            self._run(self._boot, action, arguments)

    def send(self, receiver: str, message: Any) -> None:
        """Send a message over a connection, which is opened if there is none."""
        self.peers[receiver] = None
        self.connections.send(self.name, receiver, message)

    def _arrive(self, message: Any) -> None:
        self._run(self._boot, self.receive, (message,))

    def _run(self, boot: int, action: Callable[..., object], arguments: tuple[Any, ...]) -> None:
        if boot != self._boot:
            return
        if self._waiting is None:
            action(*arguments)
        else:
            self._waiting.append((boot, action, arguments))

    # ---- for each kind of process

    def begin(self) -> None:
        """Start with what is on disk."""

    def end(self) -> None:
        """Keep what is on disk."""

    def receive(self, message: Any) -> None:
        """Take a message."""

    def after_stall(self, waiting: list[Action]) -> list[Action]:
        """Choose what happens after a long pause, of all that came meanwhile."""
        return waiting

    def disconnected(self, peer: str) -> None:
        """Handle the end of a connection: what was sent may have arrived or not."""
