"""A model that tests Raft's timers: three members of impl/raft with synchronous clocks, CheckQuorum, and one fault.

All other explorations of Raft replace ticks by timeout events, so they never run the code that counts ticks. Here the members
count ticks themselves, and all messages of a tick are delivered before the next one. The property is that an isolated leader
steps down within two election timeouts.

Running members cannot be copied. So the execution for each fault is computed once, and a state is a position in it.
"""

from collections import deque
from collections.abc import Iterator
from functools import cached_property
from typing import Any, NamedTuple

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Event, Model, Property, Step
from kubeproof.impl.raft import Config, ConfState, MemoryStorage, Message, RawNode, Snapshot, StateType

IDS = 1, 2, 3
"""The first one has the shortest timeout, and so it is the first leader."""
ELECTION_TICKS = 3
TICKS = 4 * ELECTION_TICKS + 1
VERBS = {
    "tick": "one tick passes",
    "restart 1": "member 1 restarts, and one tick passes",
    "restart 2": "member 2 restarts, and one tick passes",
    "cut 1 from 3": "the link between members 1 and 3 fails, and one tick passes",
    "isolate 1": "member 1 is cut off from the others, and one tick passes",
}


class Fault(NamedTuple):
    """A fault just before `tick`: the member `restarts` restarts, or the links in `cut` fail permanently."""

    name: str
    tick: int
    restarts: int = 0
    cut: frozenset[frozenset[int]] = frozenset()


def _generate_faults(tick: int) -> Iterator[Fault]:
    yield from (Fault(f"restart {member}", tick, restarts=member) for member in (1, 2))
    yield Fault("cut 1 from 3", tick, cut=frozenset([frozenset([1, 3])]))
    yield Fault("isolate 1", tick, cut=frozenset([frozenset([1, 2]), frozenset([1, 3])]))


class Standing(NamedTuple):
    """The term of a member, and whether it is leader."""

    term: int = 0
    leads: bool = False


class Turn(NamedTuple):
    """One member's handling of a message, or of a tick if `received` is None."""

    member: int
    received: Message | None
    before: Standing
    after: Standing
    sent: tuple[Message, ...]


class Position(NamedTuple):
    """A state of the model: the members after `ticks` ticks of the execution that has `fault`."""

    fault: Fault = Fault("none", TICKS)
    ticks: int = 0
    members: tuple[Standing, ...] = (Standing(),) * len(IDS)


class Member:
    """A node with its storage."""

    def __init__(self, id_: int, *, check_quorum: bool) -> None:
        self._id = id_
        self._check_quorum = check_quorum
        self._storage = MemoryStorage()
        self._storage.apply_snapshot(Snapshot(1, 1, ConfState(IDS)))
        self.restart()

    @property
    def standing(self) -> Standing:
        """The present term and role."""
        return Standing(self._node.raft.term, self._node.raft.state is StateType.StateLeader)

    def restart(self) -> None:
        """Start from what is stored."""
        timing: dict[str, Any] = {"election_tick": ELECTION_TICKS, "heartbeat_tick": 1, "check_quorum": self._check_quorum}
        self._node = RawNode(
            Config(id=self._id, storage=self._storage, draw_election_timeout=self._draw_election_timeout, **timing)
        )

    def handle(self, message: Message | None) -> Turn:
        """Handle a message or a tick, and store what must be stored."""
        before = self.standing
        sent = list[Message]()
        if message is None:
            self._node.tick()
        else:
            self._node.step(message)
        while self._node.has_ready():
            ready = self._node.ready()
            self._storage.append(ready.entries)
            self._storage.set_hard_state(self._node.raft.hard_state())
            sent += ready.messages
            self._node.advance()
        return Turn(self._id, message, before, self.standing, tuple(sent))

    def _draw_election_timeout(self, least: int) -> int:
        return least + (0, 2, 1)[self._id - 1]  # 3 campaigns before 2 would, so that 2 must ignore it or vote


def run_with_fault(fault: Fault, *, check_quorum: bool = True) -> Iterator[list[Turn]]:
    """Run a new cluster with one fault, and yield the turns of each tick."""
    members = {id_: Member(id_, check_quorum=check_quorum) for id_ in IDS}
    for tick in range(TICKS):
        if tick == fault.tick and fault.restarts:
            members[fault.restarts].restart()
        turns = [member.handle(None) for member in members.values()]
        # A request for votes comes before the leader's heartbeat, when the lease of its receiver is oldest.
        messages = deque(message for turn in reversed(turns) for message in turn.sent)
        while messages:
            message = messages.popleft()
            if tick < fault.tick or {message.from_, message.to} not in fault.cut:
                turns.append(members[message.to].handle(message))
                messages += turns[-1].sent
        yield turns


class Clocks:
    """The system. Its one component is the whole cluster."""

    def __init__(self, *, check_quorum: bool = True) -> None:
        self._check_quorum = check_quorum

    @cached_property
    def _executions(self) -> dict[Fault, list[list[Turn]]]:
        # A leader checks its quorum once in an election timeout, so a fault comes at each tick of that period.
        faults = [fault for tick in range(ELECTION_TICKS + 1, 2 * ELECTION_TICKS + 1) for fault in _generate_faults(tick)]
        return {fault: [*run_with_fault(fault, check_quorum=self._check_quorum)] for fault in (Position().fault, *faults)}

    def get_turns(self, state: Position) -> list[list[Turn]]:
        """Return the turns of each tick that has led to a state."""
        return self._executions[state.fault][: state.ticks]

    def initial(self) -> tuple[Position]:
        """Return the state before the first tick."""
        return (Position(),)

    def events(self, _component: int, state: Any) -> Iterator[Event]:
        """Yield the next tick, also after each fault that may come before it."""
        if state.ticks < TICKS:
            yield Event("tick", state.fault)
        if state.ticks < state.fault.tick:
            yield from (Event(fault.name, fault) for fault in self._executions if fault.tick == state.ticks)

    def step(self, _component: int, state: Any, event: Event) -> Step:
        """Let all clocks tick, and deliver all messages."""
        assert isinstance(event.argument, Fault)
        last = {turn.member: turn.after for turn in self._executions[event.argument][state.ticks]}
        return Step(Position(event.argument, state.ticks + 1, tuple([last[id_] for id_ in IDS])))

    def receive(self, _component: int, _state: Any, _message: system.Message) -> None:
        """There are no other components."""


def _steps_down_in_time(state: Position) -> bool:
    is_isolated = len(state.fault.cut) == len(IDS) - 1
    is_overdue = is_isolated and state.ticks >= state.fault.tick + 2 * ELECTION_TICKS
    return not (is_overdue and state.members[0].leads)


def model(*, check_quorum: bool = True) -> Model:
    """Build the model."""
    steps_down = Property(
        "steps_down_in_time", "A leader without a quorum steps down within two election timeouts.", _steps_down_in_time
    )
    succeeded = Property(
        "a_successor", "Another member is leader.", lambda state: any(other.leads for other in state.members[1:])
    )
    return Model(
        Clocks(check_quorum=check_quorum),
        ("cluster",),
        messages_max=0,
        always=(steps_down,),
        sometimes=(succeeded,),
        describe=_describe,
        verbs=VERBS,
    )


def _describe(state: Position) -> str:
    members = zip(IDS, state.members, strict=False)
    return "; ".join(f"member {id_}: {'leader ' * member.leads}in term {member.term}" for id_, member in members)
