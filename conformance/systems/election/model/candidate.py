"""One candidate in the model of leader election: client-go's elector (impl/election) with its environment.

The elector itself is a pure state machine. This module adds its connection to the API server, a clock that may be slow, pauses,
and the "guarded work" that runs while it is leader.

A request waits at the candidate until the API server processes it, and its response until it arrives. The elector may time out
at any moment in between. It then does not know whether the request was applied, or still will be.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Step
from kubeproof.conformance.systems.election.model import versions
from kubeproof.conformance.systems.election.model.labels import label_elector_step
from kubeproof.impl.election import Answer, Elector, ElectorState, Phase, Request, Signal, Tick, Verb, works
from kubeproof.impl.election.clock import Timer, timers

CRASHES = "crashes"
CANCELS = "cancels"
FAILURES = "failures"
PAUSES = "pauses"
COSTS = {Signal.CRASH: CRASHES, Signal.CANCEL: CANCELS, Signal.REQUEST_FAILED: FAILURES}

SIGNALS = {signal: Event(signal.value, costs=COSTS.get(signal)) for signal in Signal}
SERVE = {verb: Event(f"lease_{verb.value}") for verb in Verb}
"""The API server takes the request in flight."""
SERVE_LATE = "lease_update_late"
"""The API server processes a request that its sender has abandoned."""
RESPONSE = Event("elector_answer")
PAUSE = Event("process_pause", costs=PAUSES)
RESUME = Event("process_resume")
WRITE = Event("work_write")
TICK = Event("tick")
"""Time passes, and this candidate's clock advances by one tick."""
SKIP = Event("skip")
"""Time passes, but this candidate's clock is slow and does not advance."""


class Call(NamedTuple):
    """A request as it reaches the API server. `awaited` is false if its sender has abandoned it."""

    request: Request
    awaited: bool = True


class Written(NamedTuple):
    """Tells all candidates that the Lease has a new version. It only renames their versions; the electors do not notice."""


class Write(NamedTuple):
    """A write of the guarded work to the resource, with the fencing token."""

    token: int


class Candidate(NamedTuple):
    """The local state of a candidate. Times are ticks of its own clock."""

    elector: ElectorState
    answer: Answer | None = None
    """The response in flight to the awaited request."""
    late: frozenset[Request] = frozenset()
    """Requests that were abandoned, but may still be applied."""
    drained: int = 0
    """For how long the guarded work has kept running since its context ended."""
    credit: int = 0
    """Ticks that the clock has to take until it may skip one again."""
    paused: bool = False
    left: bool = False
    """Whether Run has returned without trying to release the Lease that it believed it held."""


@dataclass(frozen=True, slots=True)
class CandidateComponent:
    """The steps of a candidate. `lease` and `resource` are numbers of components; `without` are events that never happen.

    With `latency`, responses take time, and abandoned requests may be applied. `slow_clocks` is k if a clock may skip one tick
    in k, and 0 if all clocks are equal. The guarded work returns at most `drain` ticks after its context ends. With `relative`,
    versions are abstracted as in versions.py.
    """

    elector: Elector
    lease: int
    resource: int | None = None
    latency: bool = False
    slow_clocks: int = 0
    drain: int = 0
    relative: bool = True
    wall_time: int | None = None
    without: frozenset[Event] = field(default_factory=frozenset)

    def initial(self) -> Candidate:
        """Return the state before Run is called."""
        return Candidate(self.elector.initial(self.wall_time))

    def events(self, state: Candidate) -> Iterator[Event]:
        """Return the events of the candidate and of its connection."""
        yield from (Event(SERVE_LATE, request) for request in state.late)
        if state.elector.request is not None and state.answer is None:
            yield SERVE[state.elector.request.verb]
        if state.paused:
            yield RESUME
            return
        yield from (event for event in (*SIGNALS.values(), PAUSE) if event not in self.without)
        if state.answer is not None:
            yield RESPONSE
        if self.resource is not None and works(state.elector):
            yield WRITE

    def step(self, state: Candidate, event: Event) -> Step | None:
        """Apply one of these events, or this candidate's part of a tick."""
        elector = state.elector
        if event in (TICK, SKIP):
            return self._pass_time(state, ticks=event == TICK)
        if event == RESPONSE:
            assert state.answer is not None
            return self._step_elector(state, state.answer)
        if event == PAUSE:
            return Step(state._replace(paused=True)) if self._is_running(elector) else None
        if event == RESUME:
            return Step(state._replace(paused=False))
        if event == WRITE:
            assert self.resource is not None
            return Step(state, (Message(self.resource, Write(elector.fencing_token), synchronous=True),))
        if event.name == SERVE_LATE:
            assert isinstance(event.argument, Request)
            without_request = state._replace(late=state.late - {event.argument})
            return Step(without_request, (Message(self.lease, Call(event.argument, awaited=False), synchronous=True),))
        if elector.request is not None and event == SERVE[elector.request.verb]:
            return Step(state, (Message(self.lease, Call(elector.request), synchronous=True),))
        return self._step_elector(state, Signal(event.name))

    def receive(self, state: Candidate, body: Written | Answer) -> Step | None:
        """Take a message from the Lease. A paused candidate takes a response when it resumes."""
        if isinstance(body, Written):
            answer = state.answer
            return Step(
                state._replace(
                    elector=versions.age_state(state.elector),
                    answer=None if answer is None else versions.age_response(answer, state.elector.observed_version),
                    late=versions.select_unconditional(state.late),
                )
            )
        return Step(state._replace(answer=body)) if self.latency or state.paused else self._step_elector(state, body)

    def compute_slack(self, state: Candidate) -> int | None:
        """Return how many ticks may pass until a timer is due or the guarded work must have returned. None means any number."""
        bounds = [] if (left := self.elector.slack(state.elector)) is None else [left]
        if _is_draining(state.elector):
            bounds.append(self.drain - state.drained)
        return min(bounds, default=None)

    def generate_timers(self, state: Candidate) -> Iterator[Timer]:
        """Return the timers that run: the elector's, and that of guarded work whose context has ended."""
        yield from timers(self.elector.options, state.elector)
        if self.drain and _is_draining(state.elector):
            yield Timer("drained", (self.drain,))

    def _is_running(self, elector: ElectorState) -> bool:
        return elector.phase not in (Phase.IDLE, Phase.STOPPED) or works(elector)

    def _pass_time(self, state: Candidate, *, ticks: bool) -> Step | None:
        # A timer that is due must fire before time goes on, unless the process is paused.
        if not state.paused and self.compute_slack(state) == 0:
            return None
        if not ticks:
            return None if state.credit else Step(self._canonicalize(state._replace(credit=self.slow_clocks - 1)))
        ticked = self.elector.step(state.elector, Tick(1))
        assert ticked is not None
        drained = min(state.drained + 1, self.drain)
        return Step(self._canonicalize(state._replace(elector=ticked[0], drained=drained, credit=max(0, state.credit - 1))))

    def _step_elector(self, state: Candidate, event: Signal | Answer) -> Step | None:
        """Let the elector take a step, and keep track of a request that it abandons."""
        before = state.elector
        stepped = self.elector.step(before, event)
        if stepped is None:
            return None
        elector, _ = stepped
        response = state.answer
        late = state.late
        if elector.request_id != before.request_id:  # It has abandoned its request.
            if response is None and before.request is not None and self._can_be_applied(before.request):
                late |= {before.request}
            response = None
        elif isinstance(event, Answer):
            response = None
        left = event is not Signal.CRASH and self._is_leaving_without_release(before, elector)
        reached = Candidate(elector, response, late, state.drained, state.credit, left=left)
        return Step(self._canonicalize(reached), labels=tuple(label_elector_step(before, event, elector)))

    def _can_be_applied(self, request: Request) -> bool:
        """Return whether a request that was abandoned before the API server processed it may still change the Lease."""
        stale = self.relative and request.resource_version == versions.STALE
        return self.latency and request.verb is not Verb.GET and not stale

    def _is_leaving_without_release(self, before: ElectorState, after: ElectorState) -> bool:
        """Return whether Run returns in this step without trying to release the Lease."""
        if not self.elector.options.release_on_cancel or after.phase is not Phase.STOPPED or not self.elector.is_leader(before):
            return False
        return before.phase in (Phase.RENEW, Phase.RENEW_RETRY, Phase.RENEW_WAIT, Phase.DRAIN)

    def _canonicalize(self, state: Candidate) -> Candidate:
        elector = versions.canonicalize(state.elector)
        if self.relative:
            elector = versions.merge_stale_versions(elector)
        return state._replace(
            elector=elector,
            drained=state.drained if _is_draining(elector) else 0,
            credit=state.credit if self._is_running(elector) else 0,
        )


def _is_draining(elector: ElectorState) -> bool:
    return elector.working and not elector.guarded
