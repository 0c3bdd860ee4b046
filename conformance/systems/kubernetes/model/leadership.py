"""Programs of which one leads: client-go's elector of impl/election decides who.

No time passes here. A lease expires only if its holder does not renew it, since it has ended, is paused or cut off; the scenarios
`election-...` explore what the clocks permit. So an elector that has to wait waits as long as it takes, in a single step.
"""

from __future__ import annotations

from collections.abc import Generator, Hashable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.programs import Call, Done, Program, Work
from kubeproof.impl.election import lease
from kubeproof.impl.election.elector import Elector
from kubeproof.impl.election.lease import LeaseState
from kubeproof.impl.election.options import Options
from kubeproof.impl.election.record import Answer, LeaderElectionRecord, Request
from kubeproof.impl.election.state import Callback, CallbackKind, ElectorState, Output, Phase, Signal, Tick

LEASES = "leases"
ENDED = "ended"
"""The holder that has ended. A process that starts again has another identity."""
OWN, OTHER = 1, 2
"""The version of a Lease for its holder, and for everybody else. They are only compared with the newest one."""
OPTIONS = Options()


class Lock(NamedTuple):
    """The record of a Lease, and whether its holder renews it no more."""

    record: LeaderElectionRecord | None = None
    is_silent: bool = False


class Ask(NamedTuple):
    """A request of an elector about one of the Leases."""

    lock: int
    request: Request


class Heard(NamedTuple):
    """The response, and whether the Lease is going to expire."""

    answer: Answer
    is_silent: bool


@dataclass(frozen=True)
class Leases(Program):
    """The Leases of several components. If masters may be paused, all Leases expire that one of them holds."""

    locks: int
    pauses: bool = False

    def initial(self) -> tuple[Lock, ...]:
        return (Lock(),) * self.locks

    def events(self, state: tuple[Lock, ...]) -> Iterator[Event]:
        holders = {each.record.holder_identity for each in state if each.record and not each.is_silent}
        if self.pauses:
            yield from (Event("pause", holder, "pauses") for holder in sorted(holders))

    def do(self, state: tuple[Lock, ...], event: Event) -> Work:
        yield from ()
        return Done(_silenced(state, str(event.argument), str(event.argument)))

    def serve(self, state: tuple[Lock, ...], request: Ask) -> Done:
        lock = state[request.lock]
        own = request.request.identity
        is_own = lock.record is not None and lock.record.holder_identity == own
        served = lease.step(LeaseState(lock.record, OWN if is_own else OTHER), request.request)
        assert served is not None
        new, (answer,) = served
        record = new.record and new.record._replace(leader_transitions=0)
        if record != lock.record or (is_own and request.request.record):
            lock = Lock(record)
            answer = answer._replace(resource_version=OWN)
        return Done((*state[: request.lock], lock, *state[request.lock + 1 :]), Heard(answer, lock.is_silent))

    def observe(self, state: tuple[Lock, ...], change: str, *, can_wait: bool = True) -> tuple[Lock, ...]:  # noqa: ARG002
        """A master has ended."""
        return _silenced(state, change, ENDED)


def _silenced(state: tuple[Lock, ...], holder: str, shown: str) -> tuple[Lock, ...]:
    return tuple(
        [
            Lock(each.record._replace(holder_identity=shown), is_silent=True)
            if each.record and each.record.holder_identity == holder
            else each
            for each in state
        ]
    )


@dataclass(frozen=True)
class Leading(Program):
    """A program that works while its elector leads. When it begins, it has no memory.

    If it `may_crash`, the whole process ends at any moment, also between two of its writes, and starts again.
    """

    program: Program
    identity: str
    lock: int
    may_crash: bool = False

    @property
    def paths(self) -> tuple[str, ...]:
        return self.program.paths

    def acting(self, event: Event | None = None) -> Program:
        return self if event and event.name in ("lead", "renew", "crash") else self.program

    def initial(self) -> Hashable:
        return self.program.initial()

    def events(self, state: Any) -> Iterator[Event]:
        if state == self.initial():
            yield from (event._replace(name="lead") for event in self.program.events(state))
            return
        yield from self.program.events(state)
        yield Event("renew")
        if self.may_crash:
            yield Event("crash", costs="crashes")

    def prepared(self, state: Any, event: Event) -> tuple[Any, Event]:
        return self.program.prepared(state, event)

    def do(self, state: Any, event: Event) -> Work:
        if event.name == "lead":
            if (yield from acquired(self.identity, self.lock)):
                return (yield from self.program.do(state, event._replace(name="start")))
            return None
        if event.name == "renew":
            return None if (yield from renewed(self.identity, self.lock)) else Done(self.initial())
        if event.name == "crash":
            return Done(self.initial(), notifications=((LEASES, self.identity),))
        return (yield from self.program.do(state, event))

    def observe(self, state: Any, change: Any, *, can_wait: bool = True) -> Hashable | None:
        return self.program.observe(state, change, can_wait=can_wait)

    def after_delivery(self, state: Any, change: Any) -> Hashable | None:
        return self.program.after_delivery(state, change)


def acquired(identity: str, lock: int) -> Generator[Call, Any, bool]:
    """Run an elector until it leads, or until it would have to wait for somebody who renews the Lease."""
    elector = Elector(identity, OPTIONS)
    state, outputs, is_silent = *_taken(elector, elector.initial(), Signal.START), True
    for _ in range(2):
        while request := _request(outputs):
            heard: Heard = yield Call(LEASES, Ask(lock, request))
            is_silent = heard.is_silent
            state, outputs = _taken(elector, state, heard.answer)
            if _called(outputs, CallbackKind.ON_STARTED_LEADING):
                return True
        if not is_silent:
            return False
        state, _ = _taken(elector, state, Tick(OPTIONS.lease_duration + 1))
        state, outputs = _taken(elector, state, Signal.RETRY)
    return False


def renewed(identity: str, lock: int) -> Generator[Call, Any, bool]:
    """Let a leader renew its Lease. If somebody else has it, every attempt fails until the deadline."""
    elector = Elector(identity, OPTIONS)
    (state, outputs) = _renewing(identity)
    while request := _request(outputs):
        heard: Heard = yield Call(LEASES, Ask(lock, request))
        state, outputs = _taken(elector, state, heard.answer)
    return state.phase is Phase.RENEW_WAIT


@cache
def _renewing(identity: str) -> tuple[ElectorState, tuple[Output, ...]]:
    """An elector that has led for a while, and the next renewal."""
    elector = Elector(identity, OPTIONS)
    stored = LeaseState()
    state, outputs = _taken(elector, elector.initial(), Signal.START)
    while request := _request(outputs):
        served = lease.step(stored, request)
        assert served is not None
        stored, (answer,) = served
        state, outputs = _taken(elector, state, answer._replace(resource_version=OWN))
    state, _ = _taken(elector, state, Tick(OPTIONS.retry_period))
    return _taken(elector, state, Signal.RETRY)


def _taken(elector: Elector, state: ElectorState, event: Any) -> tuple[ElectorState, tuple[Output, ...]]:
    step = elector.step(state, event)
    assert step is not None, (state, event)
    return step


def _request(outputs: tuple[Output, ...]) -> Request | None:
    return next((each for each in outputs if isinstance(each, Request)), None)


def _called(outputs: tuple[Output, ...], kind: CallbackKind) -> bool:
    return any(isinstance(each, Callback) and each.kind is kind for each in outputs)
