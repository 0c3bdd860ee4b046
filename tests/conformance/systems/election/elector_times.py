"""The oracle for failover times: impl/election's elector is run through all its choices, tick by tick.

After its last renewal, what the leader does no longer depends on the candidates, nor the other way round, so each runs alone.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import cache
from itertools import count

from kubeproof.impl.election import lease
from kubeproof.impl.election.elector import Elector
from kubeproof.impl.election.lease import LeaseState
from kubeproof.impl.election.options import Options
from kubeproof.impl.election.record import Answer, Request
from kubeproof.impl.election.state import ElectorState, Phase, Signal, Tick

LEADER, CANDIDATE = "leader", "candidate"
SIGNALS = (Signal.RETRY, Signal.DEADLINE_EXCEEDED)

Serve = Callable[[Request], Answer | None]
"""The API server. None: there is no response."""
Span = tuple[int, int]
"""The first and the last tick at which something may happen."""


def takeover(options: Options, holder: str = LEADER) -> Span:
    """The time from the last write of the Lease to the start of another leader. A release leaves no `holder`."""
    elector, stored = Elector(CANDIDATE, options), [_held_by(LEADER, options)]
    state = _settled(elector, elector.initial(), Signal.START, _server(stored))
    stored[0] = _held_by(holder, options, version=2)
    waits = range(options.acquire_wait_max)
    begins = [_step(elector, state, Tick(waited)) if waited else state for waited in waits]
    return _times(elector, begins, lambda request: _server([*stored])(request), lambda each: each.guarded)


def cut_off(options: Options) -> Span:
    """The time from the last renewal to the end of the work of a leader that does not reach the API server any more."""
    return _times(Elector(LEADER, options), [_leading(options)], lambda _: None, lambda each: not each.guarded)


def resumed(options: Options) -> Span:
    """The time for which a leader works on that was paused until another one has its Lease."""
    elector = Elector(LEADER, options)
    state = _step(elector, _leading(options), Tick(options.lease_duration))
    taken = _held_by(CANDIDATE, options, version=9)
    return _times(elector, [state], lambda request: _server([taken])(request), lambda each: not each.guarded)


def renewed_after(options: Options, outage: range) -> int | None:
    """The ticks from a renewal to the next one, if requests fail during the `outage`. None if the leader steps down."""
    elector, state = Elector(LEADER, options), _leading(options)
    serve = _server([LeaseState(state.observed_record, state.resource_version)])
    for tick in count(1):
        state = _step(elector, state, Tick(1))
        if elector.step(state, Signal.DEADLINE_EXCEEDED):
            return None
        if elector.step(state, Signal.RETRY):
            if tick not in outage:
                assert _settled(elector, state, Signal.RETRY, serve).phase is Phase.RENEW_WAIT
                return tick
            state = _step(elector, state, Signal.RETRY)
            while state.request:
                state = _step(elector, state, Signal.REQUEST_FAILED)
    raise AssertionError


def _times(elector: Elector, begins: Iterable[ElectorState], serve: Serve, is_over: Callable[[ElectorState], bool]) -> Span:
    """When it may be over, whatever the elector chooses within its timers."""

    @cache
    def a_tick_later(state: ElectorState) -> tuple[bool, frozenset[ElectorState]]:
        """Whether it may be over now, and the states in which the elector may be after a tick."""
        may_be_over, waiting, seen, later = False, [state], {state}, set()
        while waiting:
            now = waiting.pop()
            if is_over(now):
                may_be_over = True
                continue
            answer = serve(now.request) if now.request else None
            if answer is None and elector.slack(now) != 0:
                later.add(_step(elector, now, Tick(1)))
            new = [after for after in _choices(elector, now, answer) if after not in seen]
            seen.update(new)
            waiting += new
        return may_be_over, frozenset(later)

    states, times = frozenset(begins), []
    for tick in count():
        reached = [a_tick_later(state) for state in states]
        times += [tick] if any(may_be_over for may_be_over, _ in reached) else []
        states = frozenset().union(*[later for _, later in reached])
        if not states:
            break
    return times[0], times[-1]


def _choices(elector: Elector, state: ElectorState, answer: Answer | None) -> Iterator[ElectorState]:
    """The states that the elector can reach now."""
    for event in (answer,) if answer else (*SIGNALS, Signal.REQUEST_FAILED):
        if step := elector.step(state, event):
            yield step[0]


def _leading(options: Options) -> ElectorState:
    """A leader that has just renewed its Lease."""
    elector, stored = Elector(LEADER, options), [LeaseState()]
    state = _settled(elector, elector.initial(), Signal.START, _server(stored))
    assert state.phase is Phase.RENEW_WAIT
    return state


def _settled(elector: Elector, state: ElectorState, event: Signal, serve: Serve) -> ElectorState:
    """The state after an event and all responses."""
    state = _step(elector, state, event)
    while state.request:
        answer = serve(state.request)
        assert answer is not None
        state = _step(elector, state, answer)
    return state


def _step(elector: Elector, state: ElectorState, event: Signal | Tick | Answer) -> ElectorState:
    step = elector.step(state, event)
    assert step is not None, (state, event)
    return step[0]


def _held_by(holder: str, options: Options, version: int = 1) -> LeaseState:
    record = _leading(options).observed_record._replace(holder_identity=holder)
    return LeaseState(record, version)


def _server(stored: list[LeaseState]) -> Serve:
    """An API server with one Lease."""

    def serve(request: Request) -> Answer:
        served = lease.step(stored[0], request)
        assert served is not None
        stored[0], (answer,) = served
        return answer

    return serve
