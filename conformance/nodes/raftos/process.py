"""Runs one node of the Raft library raftos deterministically, and saves and loads its state for the explorer.

The library's code is not changed, but its environment is replaced by the fakes in this module. Files are in memory. Coroutines
run to completion after the handler that started them. The contents of the library's network queue are the messages that a step
sends. Timers expire only as explicit events. raftos was written for the asyncio of 2017, and the fakes behave like that version
where it matters.
"""

import asyncio
import inspect
import io
import os
from collections import deque
from collections.abc import Callable, Coroutine, Hashable, Mapping
from types import SimpleNamespace
from typing import Any, NamedTuple

from kubeproof.conformance.nodes.node import CAMPAIGN, HEARTBEAT, PROPOSE, Event, Sent
from kubeproof.conformance.nodes.raftos.release import import_raftos

FOLLOWER = "Follower"
CANDIDATE = "Candidate"
LEADER = "Leader"
"""The names of the package's classes (state.py)."""
HOST = "node"
"""Nodes have the address (HOST, number)."""
KEY = "key"
"""The key that all clients write."""
APPEND_RESPONSE = "append_entries_response"
STEP_DOWN = "step_down"
"""A candidate or leader steps down: it was not elected in time, or too few nodes have responded to its heartbeats."""


class Local(NamedTuple):
    """The state that a node's behaviour depends on. `log` has terms and values.

    `term`, `voted_for` and `log` are on disk. `next_index` and `match_index` are empty unless the node leads. They have the
    indices of the other nodes, in the order of their numbers. The state machine does not affect the behaviour. Neither do the
    numbers of requests: a leader counts the responses to them only to decide whether to step down, which it may do at any time
    here.
    """

    role: str
    term: int
    voted_for: int
    votes: int
    log: tuple[tuple[int, str], ...]
    commit: int
    applied: int
    next_index: tuple[int, ...] = ()
    match_index: tuple[int, ...] = ()


class Process:
    """A node by its number, in a cluster of `members`, on a disk that may contain its earlier files."""

    def __init__(self, number: int, members: int, surroundings: FakeEnvironment) -> None:
        self._number = number
        self._loop = surroundings.loop
        self._others = [other for other in range(1, members + 1) if other != number]
        raftos = import_raftos()
        surroundings.enter(raftos)
        self._classes = raftos.state
        self._node = raftos.server.Node((HOST, number), self._loop)
        raftos.server.Node.nodes.clear()  # the class keeps every node ever created
        for other in self._others:
            self._node.update_cluster((HOST, other))

    # ---- events

    def start(self) -> None:
        """Start the node, as the package does when its socket is open."""
        self._run(self._node.state.start)

    def fire_event(self, event: Event) -> None:
        """Let a timer expire, or let a client write to the leader. The client's response is ignored."""
        role = self._node.state.state
        if event.name == PROPOSE:
            value = chr(ord("a") + self._number - 1)
            self._run(lambda: self._loop.create_task(role.execute_command({KEY: value})))
        else:
            step_down_timer = "step_down_timer" if self.read().role == LEADER else "election_timer"
            timers = {CAMPAIGN: "election_timer", HEARTBEAT: "heartbeat_timer", STEP_DOWN: step_down_timer}
            self._run(getattr(role, timers[event.name])._run)

    def receive(self, sender: int, message: Hashable) -> None:
        """Deliver a datagram."""
        self._run(lambda: self._node.request_handler({**thaw_message(message), "sender": (HOST, sender)}))

    def _run(self, effect: Callable[[], object]) -> None:
        try:
            effect()
            self._loop.run()
        finally:
            self._loop.forget()

    def take_sent(self) -> tuple[Sent, ...]:
        """Return the messages sent since the last call, sorted by receiver: the package sends them in the order of a set."""
        requests = [(request["destination"][1], request["data"]) for request in self._node.requests.drain()]
        return tuple([_convert_sent(to, message) for to, message in sorted(requests, key=lambda addressed: addressed[0])])

    # ---- local states

    def load(self, local: Local) -> None:
        """Load a local state."""
        state = self._node.state
        state.storage.update({"term": local.term, "voted_for": _format_id(local.voted_for) if local.voted_for else None})
        for term, value in local.log:
            state.log.write(term, {KEY: value})
        state.log.commit_index = local.commit
        state.log.last_applied = local.applied
        state.state = role = getattr(self._classes, local.role)(state)
        if local.role == CANDIDATE:
            role.vote_count = local.votes
        if local.role == LEADER:
            ids = [_format_id(other) for other in self._others]
            state.log.next_index = dict(zip(ids, local.next_index, strict=True))
            state.log.match_index = dict(zip(ids, local.match_index, strict=True))
            role.heartbeat_timer.start()
            role.step_down_timer.start()
        else:
            role.election_timer.start()

    def read(self) -> Local:
        """Read the local state."""
        state = self._node.state
        role = type(state.state).__name__
        storage = state.storage
        log = state.log
        indices = (self._order_indices(log.next_index), self._order_indices(log.match_index)) if role == LEADER else ()
        return Local(
            role,
            storage.term,
            _parse_number(storage.voted_for) if storage.voted_for else 0,
            state.state.vote_count if role == CANDIDATE else 0,
            _freeze_entries(log.cache),
            log.commit_index,
            log.last_applied,
            *indices,
        )

    def _order_indices(self, by_id: Mapping[str, int]) -> tuple[int, ...]:
        return tuple([by_id[_format_id(other)] for other in self._others])


# ---- environment


class FakeEnvironment:
    """The environment of one or several nodes: a loop, and a disk on which each node has files of its own."""

    def __init__(self) -> None:
        self.loop = Loop()
        self._disk = Disk()
        self._asyncio = SimpleNamespace(**vars(asyncio))
        self._asyncio.futures = SimpleNamespace(InvalidStateError=asyncio.InvalidStateError)  # its place before Python 3.8
        self._asyncio.iscoroutinefunction = inspect.iscoroutinefunction  # That of asyncio warns, which may count as a panic.
        self._asyncio.get_event_loop = lambda: self.loop
        self._asyncio.Queue = Queue

    def enter(self, raftos: Any) -> None:
        """Replace the environment of the package.

        The package is configured with the serializer of its examples: with the default one it cannot read its log
        (findings/raftos.md).
        """
        for module in (raftos.server, raftos.state, raftos.timer):
            module.asyncio = self._asyncio
        raftos.configure({"serializer": raftos.serializers.JSONSerializer})
        raftos.storage.os = SimpleNamespace(path=os.path, makedirs=lambda *_, **__: None)
        raftos.storage.open = self._disk.open


class Disk:
    """Files in memory."""

    def __init__(self) -> None:
        self._files: dict[str, bytes] = {}

    def open(self, name: str, mode: str) -> io.BytesIO:
        """Open a file like open(), in the modes that the package uses."""
        if mode == "rb" and name not in self._files:
            raise FileNotFoundError(name)
        file = _File(b"" if mode.startswith("w") else self._files.get(name, b""), self._files, name)
        file.seek(0, io.SEEK_END if mode.startswith("a") else io.SEEK_SET)
        return file


class _File(io.BytesIO):
    def __init__(self, content: bytes, files: dict[str, bytes], name: str) -> None:
        super().__init__(content)
        self._files = files
        self._name = name

    def close(self) -> None:
        self._files[self._name] = self.getvalue()
        super().close()


class Queue:
    """The messages to send. Before Python 3.10, queues had the argument `loop`."""

    def __init__(self, loop: Loop) -> None:  # noqa: ARG002
        self._items: list[Mapping[str, Any]] = []

    async def put(self, item: Mapping[str, Any]) -> None:
        self._items.append(item)

    def drain(self) -> list[Mapping[str, Any]]:
        """Return the items added since the last call."""
        items = self._items
        self._items = []
        return items


class Loop:
    """Runs coroutines in the order in which they were started, as asyncio does, and before the next datagram is read."""

    def __init__(self) -> None:
        self._started: deque[Coroutine[Any, Any, Any]] = deque()

    def create_task(self, coroutine: Coroutine[Any, Any, Any]) -> None:
        self._started.append(coroutine)

    def run(self) -> None:
        """Run all started coroutines, and those that they start, each to its end or until it waits for a client's command."""
        while self._started:
            coroutine = self._started.popleft()
            try:
                coroutine.send(None)
            except StopIteration:
                continue
            coroutine.close()

    def forget(self) -> None:
        """Discard the coroutines that are left after an exception."""
        while self._started:
            self._started.popleft().close()

    def call_later(self, delay: float, callback: Callable[[], None]) -> SimpleNamespace:  # noqa: ARG002
        """Return a timer. It never expires by itself."""
        return SimpleNamespace(cancel=lambda: None)

    def get_debug(self) -> bool:
        return False


# ---- hashable values


def _convert_sent(to: int, message: Mapping[str, Any]) -> Sent:
    has_appended = message["type"] == APPEND_RESPONSE and message["success"]
    return Sent(
        to, message["type"], freeze_message(message), message["term"], message["last_log_index"] if has_appended else None
    )


def _format_id(number: int) -> str:
    return f"{HOST}:{number}"


def _parse_number(id_: str) -> int:
    return int(id_.rpartition(":")[2])


def _freeze_entries(entries: list[dict[str, Any]]) -> tuple[tuple[int, str], ...]:
    return tuple([(entry["term"], entry["command"][KEY]) for entry in entries])


def freeze_message(message: Mapping[str, Any]) -> tuple[tuple[str, Hashable], ...]:
    """Convert a message to a hashable value. The numbers of requests are replaced by 0, also in responses."""
    converters: dict[str, Callable[[Any], Hashable]] = {"entries": _freeze_entries, "request_id": lambda _: 0}
    return tuple([(name, converters[name](value) if name in converters else value) for name, value in sorted(message.items())])


def thaw_message(message: Any) -> dict[str, Any]:
    """Convert a hashable value back to the message."""
    return {name: _thaw_entries(value) if name == "entries" else value for name, value in message}


def _thaw_entries(values: tuple[tuple[int, str], ...]) -> list[dict[str, Any]]:
    return [{"term": term, "command": {KEY: value}} for term, value in values]
