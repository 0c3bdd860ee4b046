"""Adapts the Raft library raftos to the explorer's `Node` interface. The library's own code takes every step.

Each step creates a node (process.py), loads a saved state into it, lets one thing happen, and reads the new state back.

Its messages are datagrams. A step is a call of a handler or the expiry of a timer, with the coroutines that it starts. An
exception that the package does not catch is a panic here. asyncio would log it, and leave the node with half of the step taken.

A restart starts a new node on the files of the old one.

States omit the numbers of requests. These only decide when a leader that gets no responses steps down, and in the search it may
do so at any time.
"""

from collections.abc import Callable, Iterator, Sequence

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
from kubeproof.conformance.nodes.raftos import scratch
from kubeproof.conformance.nodes.raftos.process import CANDIDATE, LEADER, STEP_DOWN, FakeEnvironment, Local, Process
from kubeproof.conformance.nodes.raftos.release import RELEASE

ROLES = {LEADER: Role.LEADER, CANDIDATE: Role.CANDIDATE}


class Raftos:
    """Nodes of a cluster with this number of members."""

    def __init__(self, members: int) -> None:
        self.name = RELEASE.name
        self._members = members

    # ---- the interface of a node

    def initial(self, number: int) -> State:
        """Return the state of a node without files."""
        process = Process(number, self._members, FakeEnvironment())
        process.start()
        return process.read()

    def events(self, number: int, state: State) -> Iterator[Event]:  # noqa: ARG002
        """Yield expired timers, a client's proposal to a leader, and restarts."""
        role = _cast_state(state).role
        if role == LEADER:
            yield Event(HEARTBEAT)
            yield Event(PROPOSE)
        yield Event(STEP_DOWN if role in (CANDIDATE, LEADER) else CAMPAIGN)
        yield Event(RESTART)

    def step(self, number: int, state: State, event: Event) -> Answer | None:
        """Take one of these events."""
        if event.name == RESTART:
            return self._run_step(number, _cast_state(state), Process.start, restarts=True)
        return self._run_step(number, _cast_state(state), lambda process: process.fire_event(event))

    def receive(self, number: int, state: State, sender: int, message: Sent) -> Answer | None:
        """Deliver a datagram."""
        return self._run_step(number, _cast_state(state), lambda process: process.receive(sender, message.body))

    def observe(self, number: int, state: State) -> Observed:
        """Convert a state to an observation. The log begins at index 1; the entry 0 stands for the empty log."""
        local = _cast_state(state)
        others = [other for other in range(1, self._members + 1) if other != number]
        progress = zip(others, local.match_index, local.next_index, strict=False)
        return Observed(
            ROLES.get(local.role, Role.FOLLOWER),
            local.term,
            (Entry(0, 0), *(Entry(index, term, value) for index, (term, value) in enumerate(local.log, 1))),
            local.commit,
            local.voted_for,
            progress=tuple([Progress(other, match_index, next_index) for other, match_index, next_index in progress]),
        )

    def retake(self, ways: Sequence[Way]) -> None:
        """Replay paths from scratch: see scratch.py."""
        scratch.retake(self._members, ways)

    def _run_step(self, number: int, before: Local, effect: Callable[[Process], None], *, restarts: bool = False) -> Answer:
        surroundings = FakeEnvironment()
        process = Process(number, self._members, surroundings)
        process.load(before)
        try:
            if restarts:
                process = Process(number, self._members, surroundings)
            effect(process)
        except Exception as error:
            raise Panic(scratch.format_panic(error)) from error
        return Answer(process.read(), process.take_sent())


def _cast_state(state: State) -> Local:
    assert isinstance(state, Local)
    return state
