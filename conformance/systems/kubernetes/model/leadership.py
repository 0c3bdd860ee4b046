"""Leader election for the replicated components of a model, using client-go's elector from `impl/election`.

`Leading` wraps a controller manager or scheduler so that it is active only while it considers itself leader. `Leases` is the
component that stores their Leases.

Time is abstracted away. A Lease expires only if its holder has stopped renewing it, because it has crashed, is paused or is
partitioned. A candidate then waits out the lease duration within a single step. The scenarios `election-...` explore what
clocks permit.
"""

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
"""Replaces the identity of a holder that has crashed, since a restarted process has a new identity."""
OWN, OTHER = 1, 2
"""The resourceVersion of a Lease for its holder, and for other candidates. Two suffice, as they are only compared with the
latest.
"""
OPTIONS = Options()


class Lock(NamedTuple):
    """The record of a Lease, and whether its holder has stopped renewing it."""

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
    """The component that stores the Leases. With `pauses`, a control-plane node may pause, so that all its Leases expire."""

    locks: int
    pauses: bool = False

    def initial(self) -> tuple[Lock, ...]:
        return (Lock(),) * self.locks

    def events(self, state: tuple[Lock, ...]) -> Iterator[Event]:
        holders = {lock.record.holder_identity for lock in state if lock.record and not lock.is_silent}
        if self.pauses:
            yield from (Event("pause", holder, "pauses") for holder in sorted(holders))

    def do(self, state: tuple[Lock, ...], event: Event) -> Work:
        yield from ()  # A step must be a generator, even if it calls no other component.
        return Done(_stop_renewals(state, str(event.argument), str(event.argument)))

    def serve(self, state: tuple[Lock, ...], request: Ask) -> Done:
        lock = state[request.lock]
        sender = request.request.identity
        is_holder = lock.record is not None and lock.record.holder_identity == sender
        served = lease.step(LeaseState(lock.record, OWN if is_holder else OTHER), request.request)
        assert served is not None
        new, (response,) = served
        # Counting the transitions would make equal situations different states.
        record = new.record and new.record._replace(leader_transitions=0)
        if record != lock.record or (is_holder and request.request.record):
            lock = Lock(record)
            response = response._replace(resource_version=OWN)
        return Done((*state[: request.lock], lock, *state[request.lock + 1 :]), Heard(response, lock.is_silent))

    def observe(self, state: tuple[Lock, ...], change: str, *, can_wait: bool = True) -> tuple[Lock, ...]:  # noqa: ARG002
        """Note that the control-plane node with the identity `change` has crashed."""
        return _stop_renewals(state, change, ENDED)


def _stop_renewals(state: tuple[Lock, ...], holder: str, new_identity: str) -> tuple[Lock, ...]:
    """Mark the Leases of a holder as no longer renewed, and rename that holder to `new_identity`."""
    locks = []
    for lock in state:
        if lock.record and lock.record.holder_identity == holder:
            locks.append(Lock(lock.record._replace(holder_identity=new_identity), is_silent=True))
        else:
            locks.append(lock)
    return tuple(locks)


@dataclass(frozen=True)
class Leading(Program):
    """Wraps a component so that it is active only while its elector is leader. It starts each term with an empty state.

    With `may_crash`, the process may crash and restart at any moment, also between two of its writes.
    """

    program: Program
    identity: str
    lock: int
    may_crash: bool = False

    @property
    def paths(self) -> tuple[str, ...]:
        return self.program.paths

    def get_actor(self, event: Event | None = None) -> Program:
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

    def prepare(self, state: Any, event: Event) -> tuple[Any, Event]:
        return self.program.prepare(state, event)

    def do(self, state: Any, event: Event) -> Work:
        if event.name == "lead":
            if (yield from try_acquire(self.identity, self.lock)):
                return (yield from self.program.do(state, event._replace(name="start")))
            return None
        if event.name == "renew":
            return None if (yield from try_renew(self.identity, self.lock)) else Done(self.initial())
        if event.name == "crash":
            return Done(self.initial(), notifications=((LEASES, self.identity),))
        return (yield from self.program.do(state, event))

    def observe(self, state: Any, change: Any, *, can_wait: bool = True) -> Hashable | None:
        return self.program.observe(state, change, can_wait=can_wait)

    def deliver_oldest(self, state: Any, change: Any) -> Hashable | None:
        return self.program.deliver_oldest(state, change)


def try_acquire(identity: str, lock: int) -> Generator[Call, Any, bool]:
    """Run an elector, and return whether it becomes leader. It fails if the current holder still renews the Lease."""
    elector = Elector(identity, OPTIONS)
    state, outputs = _take_step(elector, elector.initial(), Signal.START)
    is_silent = True
    for _ in range(2):  # The second attempt follows the expiry of the Lease that the first has observed.
        while request := _find_request(outputs):
            heard: Heard = yield Call(LEASES, Ask(lock, request))
            is_silent = heard.is_silent
            state, outputs = _take_step(elector, state, heard.answer)
            if _has_callback(outputs, CallbackKind.ON_STARTED_LEADING):
                return True
        if not is_silent:
            return False
        state, _ = _take_step(elector, state, Tick(OPTIONS.lease_duration + 1))
        state, outputs = _take_step(elector, state, Signal.RETRY)
    return False


def try_renew(identity: str, lock: int) -> Generator[Call, Any, bool]:
    """Let a leader renew its Lease, and return whether it succeeds. If another process holds it, retries would fail too."""
    elector = Elector(identity, OPTIONS)
    state, outputs = _start_renewal(identity)
    while request := _find_request(outputs):
        heard: Heard = yield Call(LEASES, Ask(lock, request))
        state, outputs = _take_step(elector, state, heard.answer)
    return state.phase is Phase.RENEW_WAIT


@cache
def _start_renewal(identity: str) -> tuple[ElectorState, tuple[Output, ...]]:
    """Return the state of an established leader, and the outputs with which it starts its next renewal."""
    elector = Elector(identity, OPTIONS)
    stored = LeaseState()
    state, outputs = _take_step(elector, elector.initial(), Signal.START)
    while request := _find_request(outputs):
        served = lease.step(stored, request)
        assert served is not None
        stored, (answer,) = served
        state, outputs = _take_step(elector, state, answer._replace(resource_version=OWN))
    state, _ = _take_step(elector, state, Tick(OPTIONS.retry_period))
    return _take_step(elector, state, Signal.RETRY)


def _take_step(elector: Elector, state: ElectorState, event: Any) -> tuple[ElectorState, tuple[Output, ...]]:
    step = elector.step(state, event)
    assert step is not None, (state, event)
    return step


def _find_request(outputs: tuple[Output, ...]) -> Request | None:
    return next((output for output in outputs if isinstance(output, Request)), None)


def _has_callback(outputs: tuple[Output, ...], kind: CallbackKind) -> bool:
    return any(isinstance(output, Callback) and output.kind is kind for output in outputs)
