"""The steps of a coordinated election. All decisions are those of impl/election; this module delivers requests and time.

A request is served immediately or lost, so a whole attempt or reconcile is one step. Time passes only when nothing is due.
"""

from collections.abc import Collection, Iterator, Sequence
from functools import cache
from typing import NamedTuple, cast

from kubeproof.conformance.explore.system import Costs, Event, Message, Step
from kubeproof.conformance.systems.coordinated_election.state import (
    EXITED,
    IDLE,
    WAITING,
    Candidate,
    Condition,
    Controller,
    State,
)
from kubeproof.impl.election import clock, lease
from kubeproof.impl.election.candidacy import OLDEST_EMULATION_VERSION, LeaseCandidate
from kubeproof.impl.election.coordinator import Coordinator
from kubeproof.impl.election.elector import Elector
from kubeproof.impl.election.options import Options
from kubeproof.impl.election.record import NO_IDENTITY, NO_VERSION, Answer, LeaderElectionRecord, Verb
from kubeproof.impl.election.state import ElectorState, Phase, Signal

BUDGET = "faults"
FAULTS = ("crash", "stop", "start", "rollback", "lose_write", "lag", "partition", "skew", "lose_grant", "controller_failover")
"""The kinds of fault of a search that names none."""
ALL_FAULTS = (*FAULTS, "lose_response")
CURRENT = 1
"""The resource version of the Lease in each state. An elector that has read an earlier one has none."""
_SIGNALS = {
    "attempt": Signal.RETRY,
    "lose_write": Signal.RETRY,
    "lose_response": Signal.RETRY,
    "timeout": Signal.REQUEST_FAILED,
    "deadline": Signal.DEADLINE_EXCEEDED,
    "crash": Signal.CRASH,
    "stop": Signal.CANCEL,
}


class Move(NamedTuple):
    """An event with its step, as the search of whole states takes it."""

    name: str
    costs: Costs
    after: State
    beyond: str | None = None


class Election:
    """The system, as one component. An event's argument is the number of a candidate, or the minor version of a new one."""

    def __init__(
        self,
        name: str,
        minors: Sequence[int],
        options: Options,
        coordinator: Coordinator,
        faults: Collection[str],
        faults_max: int,
    ) -> None:
        self.options = options
        self.coordinator = coordinator
        self.faults = faults
        self._faults_max = faults_max
        self._name = name
        self._minors = sorted(minors)
        self._run_elector = cache(self._compute_elector)
        self._age_candidate = cache(self._compute_aged)
        self._plan = cache(coordinator.plan)

    def initial(self) -> tuple[State]:
        """Return the state in which the best candidate has just become leader."""
        long_ago = -self.coordinator.election_duration - 1
        candidates = tuple(self._make_candidate(number, minor, long_ago) for number, minor in enumerate(self._minors))
        grant = LeaderElectionRecord(candidates[0].name, self.coordinator.grant_duration, strategy=OLDEST_EMULATION_VERSION)
        return (self.apply(State(grant, candidates, IDLE), Event("attempt", 0)),)

    def events(self, _component: int, state: State) -> list[Event]:
        faults = [Event(name, argument, BUDGET) for name, argument in self._list_faults(state) if name in self.faults]
        return [*self.list_progress(state), *faults]

    def step(self, _component: int, state: State, event: Event) -> Step:
        if event.costs and state.faults >= self._faults_max:
            return Step(state, beyond=BUDGET)
        return Step(self.apply(state, event))

    def list_moves(self, state: State) -> list[Move]:
        """Return the steps of a state. One move stands for all faults beyond the budget."""
        has_budget = state.faults < self._faults_max
        events = self.events(0, state) if has_budget else self.list_progress(state)
        moves = [Move(event.name, event.costs, self.apply(state, event)) for event in events]
        return moves if has_budget else [*moves, Move(BUDGET, BUDGET, state, BUDGET)]

    def receive(self, _component: int, _state: State, _message: Message) -> None:
        return None

    def list_progress(self, state: State) -> Iterator[Event]:
        """Yield the events that are no faults. A run that always takes the first one is fair."""
        is_due = state.controller.is_queued
        if not state.controller.is_running:
            yield Event("controller_start")
        if is_due:
            yield Event("reconcile")
            if self._can_vote_early(state):
                yield Event("reconcile_early")
        for number, candidate in enumerate(state.candidates):
            if candidate.condition is not Condition.HEALTHY:
                yield Event("recover", number)
            if timer := self._find_timer(state, candidate):
                is_due |= clock.slack(self.options, candidate.elector) == 0
                yield Event(timer, number)
        if is_due:
            return
        if state.controller == IDLE:  # Otherwise a renewal, which is due every five minutes, only anticipates a ping.
            for number, candidate in enumerate(state.candidates):
                if candidate.is_running and candidate.condition is Condition.HEALTHY:
                    yield Event("renew_candidacy", number)
        yield Event("tick")

    def _find_timer(self, state: State, candidate: Candidate) -> str | None:
        """Return the event of an elector's timer that can fire now."""
        elector = candidate.elector
        if clock.deadline_has_passed(self.options, elector):
            return "deadline"
        if elector.request is not None:
            return None if elector.request_left else "timeout"
        is_granted = elector == WAITING and candidate.name == state.lease.holder_identity
        return "attempt" if is_granted or clock.retry_is_due(self.options, elector) else None

    def _list_faults(self, state: State) -> Iterator[tuple[str, int | None]]:
        reconciled = self._reconcile(state) if state.controller.is_queued else state
        for number, candidate in enumerate(state.candidates):
            if not candidate.is_running:
                continue
            yield "crash", number
            if candidate.elector.guarded:
                yield "stop", number
            if self._find_timer(state, candidate) == "attempt" and self._run_elector(candidate, state.lease, "attempt")[1]:
                yield "lose_write", number
                yield "lose_response", number
            if candidate.condition is Condition.HEALTHY:
                # A lasting fault starts when it can first have an effect. For a standby, each is like a lag.
                is_pinged = reconciled.candidates[number].candidacy.is_pinged
                if is_pinged:
                    yield "lag", number
                if (is_pinged and candidate.elector != WAITING) or self._find_timer(state, candidate):
                    yield "partition", number
                    yield "skew", number
        yield from (("start", minor) for minor in dict.fromkeys(self._minors))
        yield "rollback", self._minors[0] - 1
        if reconciled.lease != state.lease or self._can_vote_early(state):
            yield "lose_grant", None
        if state.controller.is_queued:
            yield "controller_failover", None

    def apply(self, state: State, event: Event) -> State:
        """Return the state after an event, after the responses to pings, and after a reconcile that writes nothing."""
        if event.costs:
            state = state._replace(faults=state.faults + 1)
        state = self._take(state, event.name, cast(int, event.argument))
        for number, candidate in enumerate(state.candidates):
            if _can_acknowledge(candidate):
                state = _renew_candidacy(state, number)
        if state.controller.is_queued:
            reconciled = self._reconcile(state)
            if (reconciled.lease, reconciled.candidates) == (state.lease, state.candidates):
                return reconciled
        return state

    def _take(self, state: State, name: str, number: int) -> State:
        match name:
            case "tick":
                state = self._tick(state)
            case "reconcile" | "reconcile_early":
                state = self._reconcile(state, is_early=name == "reconcile_early")
            case "lose_grant":
                state = self._dequeue(state, requeues=self.coordinator.requeue_after_error)
            case "controller_failover" | "controller_start":
                state = _enqueue(state._replace(controller=Controller(is_running=name == "controller_start")))
            case "start" | "rollback":
                started = self._make_candidate(len(state.candidates), number, 0)
                state = _enqueue(state._replace(candidates=(*state.candidates, started)))
            case "renew_candidacy":
                state = _renew_candidacy(state, number)
            case "lag" | "partition" | "skew":
                state = state.change(number, condition=Condition(name))
            case "recover":
                state = state.change(number, condition=Condition.HEALTHY)
            case _:
                state = self._signal(state, number, name)
        return state

    def _make_candidate(self, number: int, minor: int, renew_time: int) -> Candidate:
        return Candidate(LeaseCandidate(f"{self._name}-{number + 1}", renew_time, None, (1, minor), (1, minor), number))

    # ---- electors

    def _signal(self, state: State, number: int, event: str) -> State:
        candidate = state.candidates[number]
        elector, written = self._run_elector(candidate, state.lease, event)
        state = state.change(number, elector=elector, condition=Condition.HEALTHY if elector == EXITED else candidate.condition)
        if written is None:
            return state
        return _store(state._replace(was_skewed=state.was_skewed or candidate.clock < 0), written)

    def _compute_elector(
        self, candidate: Candidate, record: LeaderElectionRecord, event: str
    ) -> tuple[ElectorState, LeaderElectionRecord | None]:
        """Run an elector until it waits for a timer. Return it with the record that it has written, if any."""
        code = Elector(candidate.name, self.options)

        def send(elector: ElectorState, cause: Signal | Answer) -> ElectorState:
            step = code.step(elector, cause)
            assert step is not None
            return step[0]

        elector = candidate.elector
        if elector == WAITING:
            elector = clock.advance(self.options, elector, self.options.retry_period)
        elector = send(elector._replace(wall_time=candidate.clock), _SIGNALS[event])
        stored = lease.LeaseState(record, CURRENT)
        while (request := elector.request) is not None:
            is_lost = candidate.condition is Condition.PARTITIONED or (event == "lose_write" and request.verb is Verb.UPDATE)
            if not is_lost:
                served = lease.step(stored, request)
                assert served is not None
                stored, (answer,) = served
                if event == "lose_response" and request.verb is Verb.UPDATE:
                    break
                elector = send(elector, answer)
            elif elector.phase is Phase.RELEASE:  # The system `election` has the hazards of a slow release.
                elector = send(elector, Signal.REQUEST_FAILED)
            else:
                break
        is_written = stored.resource_version != CURRENT
        return _canonicalize(elector, candidate.name, record), stored.record if is_written else None

    # ---- the controller

    def _can_vote_early(self, state: State) -> bool:
        """Whether it matters that the timer can fire just before the responses to the last pings are too old."""
        if state.controller != Controller(is_queued=True):
            return False
        return self._reconcile(state, is_early=True).lease not in (state.lease, self._reconcile(state).lease)

    def _reconcile(self, state: State, *, is_early: bool = False) -> State:
        cached = [candidate.candidacy for candidate in state.candidates]
        if is_early:
            cached = [each._replace(renew_time=each.renew_time + 1) for each in cached]
        plan = self._plan(state.lease, tuple(cached), 0)
        state = self._dequeue(state, requeues=plan.requeues)
        for number, candidate in enumerate(state.candidates):
            if candidate.name in plan.pings:
                state = state.change(
                    number, candidacy=candidate.candidacy._replace(renew_time=-self.coordinator.election_duration, ping_time=0)
                )
        record = self.coordinator.assign(state.lease, plan.grant, 0) if plan.grant else state.lease
        return state if record == state.lease else _store(state, record)

    def _dequeue(self, state: State, *, requeues: bool) -> State:
        timer = state.controller.timer
        if requeues and timer is None:
            timer = self.coordinator.requeue_interval
        return state._replace(controller=Controller(timer=timer))

    # ---- time

    def _tick(self, state: State) -> State:
        record = state.lease
        assert record.renew_time is not None
        record = record._replace(renew_time=max(record.renew_time - 1, -record.lease_duration))
        candidates = [self._age_candidate(each, each.name == record.holder_identity) for each in state.candidates]
        controller = state.controller
        if controller.timer is not None:
            controller = Controller(is_queued=controller.timer == 1, timer=controller.timer - 1 or None)
        return state._replace(lease=record, candidates=tuple(candidates), controller=controller)

    def _compute_aged(self, candidate: Candidate, is_holder: bool) -> Candidate:
        """Return a candidate one tick later. A time stays once an earlier one would make no difference."""
        candidacy, elector, condition = candidate
        long_ago = -self.coordinator.election_duration
        if candidacy.ping_time is None:
            candidacy = candidacy._replace(renew_time=max(candidacy.renew_time - 1, long_ago - 1))
        else:
            pinged = max(candidacy.ping_time - 1, long_ago)
            candidacy = candidacy._replace(renew_time=pinged + long_ago, ping_time=pinged)
        if is_holder or elector != WAITING:
            elector = clock.advance(self.options, elector, 1)
        return Candidate(candidacy, elector, condition)


def _can_acknowledge(candidate: Candidate) -> bool:
    """Whether a process responds to a ping. A response by a clock that is behind would be too old to count."""
    return candidate.candidacy.is_pinged and candidate.is_running and candidate.condition is Condition.HEALTHY


def _renew_candidacy(state: State, number: int) -> State:
    candidate = state.candidates[number]
    return _enqueue(state.change(number, candidacy=candidate.candidacy._replace(renew_time=0, ping_time=None)))


def _enqueue(state: State) -> State:
    return state._replace(controller=state.controller._replace(is_queued=state.controller.is_running))


def _store(state: State, record: LeaderElectionRecord) -> State:
    """Return the state with a new version of the Lease, which no elector has read."""
    candidates = [
        each
        if each.elector in (WAITING, EXITED)
        else each._replace(elector=_canonicalize(each.elector._replace(observed_version=NO_VERSION), each.name, record))
        for each in state.candidates
    ]
    return _enqueue(state._replace(lease=record._replace(acquire_time=None), candidates=tuple(candidates)))


def _canonicalize(elector: ElectorState, name: str, stored: LeaderElectionRecord) -> ElectorState:
    """Return an elector without what cannot change its decisions. Each of its attempts starts by reading the Lease."""
    is_holder = name == stored.holder_identity
    if elector.phase is Phase.STOPPED:
        return EXITED
    if elector.phase is Phase.ACQUIRE_WAIT and not is_holder:
        return WAITING
    observed = elector.observed_record._replace(acquire_time=None, renew_time=None)
    if elector.observed_version != CURRENT or not is_holder:
        observed = LeaderElectionRecord(name if observed.holder_identity == name else NO_IDENTITY)
        elector = elector._replace(observed_version=NO_VERSION, observed_age=0)
    return elector._replace(
        observed_record=observed, request_id=0, resource_version=NO_VERSION, reported_leader=NO_IDENTITY, wall_time=None
    )
