"""Adapts the Raft library PySyncObj to the explorer's `Node` interface. The library's own code takes every step.

A step loads a saved state into a live object (process.py), lets one thing happen, and reads the new state back.

A message is delivered as in the package's loop: first the message, then a tick, which commits and applies entries. The state
between the two is observed as well. Timeouts are events.

A restart uses the file journal: the node's log is written to a journal on disk, and a new object starts from it. The commit
index in the journal is the one that was stored with the last term or vote. The package also stores it every second, by a timer
that does not run here.
"""

import tempfile
import warnings
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from operator import itemgetter
from pathlib import Path
from typing import Any

from kubeproof.conformance.explore.counterexample import Way
from kubeproof.conformance.nodes.node import (
    CAMPAIGN,
    HEARTBEAT,
    PROPOSE,
    RESTART,
    Answer,
    Entry,
    Event,
    Observed,
    Panic,
    Progress,
    Role,
    Sent,
    State,
)
from kubeproof.conformance.nodes.pysyncobj import scratch, versions
from kubeproof.conformance.nodes.pysyncobj.process import (
    CANDIDATE,
    FIRST_INDEX,
    LEADER,
    Local,
    Process,
    Settings,
    freeze_message,
    thaw_message,
)
from kubeproof.conformance.nodes.pysyncobj.renaming import FIRST_LETTER, rename_local_state, rename_message_body

ROLES = {LEADER: Role.LEADER, CANDIDATE: Role.CANDIDATE}
NO_OP = b"\x01"
"""The first byte of a command without effect (_COMMAND_TYPE). All commands of clients begin with it here."""
APPEND_RESPONSE = "next_node_idx"


class PySyncObj:
    """Nodes of a released version. `command_bytes` is the size of a client's command, `batch_bytes` that of a batch of entries.

    Raises NotInstalled.
    """

    def __init__(self, version: str, members: int, command_bytes: int = 2, batch_bytes: int = 65_536) -> None:
        self.name = f"pysyncobj {version}"
        self._settings = Settings(version, members, command_bytes, batch_bytes)
        self._module = versions.load(version)
        self._commands = [NO_OP + b"%c" % (FIRST_LETTER + position) * (command_bytes - 1) for position in range(members)]

    # ---- the interface of a node

    def initial(self, number: int) -> State:
        """Return the state of a node without a journal."""
        return self._create_process(number).read(FIRST_INDEX)

    def events(self, number: int, state: State) -> Iterator[Event]:  # noqa: ARG002
        """Yield timeouts, a client's proposal to a leader, and restarts."""
        if _cast_state(state).role == LEADER:
            yield Event(HEARTBEAT)
            yield Event(PROPOSE)
        else:
            yield Event(CAMPAIGN)
        yield Event(RESTART)

    def step(self, number: int, state: State, event: Event) -> Answer | None:
        """Take one of these events."""
        if event.name == RESTART:
            return Answer(self._restart(number, _cast_state(state)))
        process = self._load(number, _cast_state(state))
        return self._run_step(process, _cast_state(state), lambda: self.happen(process, number, event))

    def receive(self, number: int, state: State, sender: int, message: Sent) -> Answer | None:
        """Deliver a message, and run the tick that follows."""
        before = _cast_state(state)
        process = self._load(number, before)
        between: list[Observed] = []

        def happens() -> None:
            process.receive(sender, thaw_message(message.body))
            between.append(self.observe(number, process.read(before.stored_commit)))
            process.tick()

        return self._run_step(process, before, happens)._replace(between=tuple(between))

    def observe(self, number: int, state: State) -> Observed:
        """Convert a state to an observation."""
        local = _cast_state(state)
        others = [other for other in range(1, self._settings.members + 1) if other != number]
        progress = zip(others, local.match_index, local.next_index, strict=False)
        return Observed(
            ROLES.get(local.role, Role.FOLLOWER),
            local.term,
            tuple([Entry(index, term, _describe_command(command)) for command, index, term in local.log]),
            local.commit,
            local.voted_for,
            local.leader,
            tuple([Progress(other, match_index, next_index) for other, match_index, next_index in progress]),
        )

    def retake(self, ways: Sequence[Way], *, over_tcp: bool = False) -> None:
        """Replay paths from scratch. InvalidInput names the first step with a different result (scratch.py)."""
        scratch.retake(self, self._settings, ways, over_tcp=over_tcp)

    # ---- renaming

    def rename_state(self, number: int, state: State, numbers: Sequence[int]) -> State:
        """Return a node's state under new node numbers (renaming.py)."""
        return rename_local_state(_cast_state(state), number, numbers)

    def rename_message(self, message: Sent, numbers: Sequence[int]) -> Sent:
        """Return a message under new node numbers (renaming.py)."""
        return message._replace(
            to=numbers[message.to - 1], body=freeze_message(rename_message_body(thaw_message(message.body), numbers))
        )

    # ---- objects of the package

    def happen(self, process: Process, number: int, event: Event) -> None:
        """Cause an event, except a restart, in the object of a node."""
        effects: dict[str, Callable[[], None]] = {
            CAMPAIGN: process.campaign,
            HEARTBEAT: process.heartbeat,
            PROPOSE: lambda: process.propose(self._commands[number - 1]),
        }
        effects[event.name]()

    @cached_property
    def _processes(self) -> list[Process]:
        return [self._create_process(number) for number in range(1, self._settings.members + 1)]

    def _create_process(self, number: int, journal: Path | None = None) -> Process:
        return Process(self._module, self._settings, number, journal)

    def _load(self, number: int, local: Local) -> Process:
        process = self._processes[number - 1]
        process.load(local)
        return process

    def _run_step(self, process: Process, before: Local, effect: Callable[[], None]) -> Answer:
        try:
            effect()
        except Exception as error:
            raise Panic(f"{type(error).__name__}: {error}") from error
        after = process.read(before.stored_commit)
        if self._stores_term and (before.term, before.voted_for) != (after.term, after.voted_for):
            after = after._replace(stored_commit=before.commit)
        in_order = sorted(process.posted, key=itemgetter(0))  # the package iterates over a set, in any order
        return Answer(after, tuple([convert_sent(to, message) for to, message in in_order]))

    @property
    def _stores_term(self) -> bool:
        """Whether its journal keeps term and vote."""
        return hasattr(self._processes[0].journal, "setCurrentTerm")

    def _restart(self, number: int, before: Local) -> Local:
        with tempfile.TemporaryDirectory() as directory, warnings.catch_warnings():
            warnings.simplefilter("ignore", ResourceWarning)  # its journal does not close a file
            path = Path(directory) / "journal"
            journal = self._module.createJournal(str(path))
            for command, index, term in before.log:
                journal.add(command, index, term)
            journal.setRaftCommitIndex(before.stored_commit)
            if self._stores_term:
                journal.setCurrentTerm(before.term, f"n{before.voted_for}" if before.voted_for else None)
            journal.onOneSecondTimer()
            journal._destroy()
            process = self._create_process(number, path)
            try:
                process.tick()
                return process.read(before.stored_commit)
            finally:
                process.destroy()


def convert_sent(to: int, message: Mapping[str, Any]) -> Sent:
    """Convert a message that the package has sent."""
    type_ = str(message["type"])
    term = message.get("term")
    next_index = message.get("next_node_idx")
    acknowledges = next_index - 1 if type_ == APPEND_RESPONSE and message["success"] and isinstance(next_index, int) else None
    return Sent(to, type_, freeze_message(message), term if isinstance(term, int) else None, acknowledges)


def _describe_command(command: bytes) -> str:
    """Describe a command by its length and its letter, as it may be long. The first entry of a leader has no data."""
    return "" if command == NO_OP else f"{len(command)} bytes: {command[1:2].decode()}"


def _cast_state(state: State) -> Local:
    assert isinstance(state, Local)
    return state
