"""A candidate: client-go's LeaderElector (tools/leaderelection/leaderelection.go, v0.37, with options of v0.38) as pure steps.

Run consists of acquire, OnStartedLeading and renew, release, the end of the guarded context, and OnStoppedLeading, in this
order. It is split where it waits for the API server, for a timer, or for its context. The caller decides which of these comes
first.
"""

from dataclasses import dataclass, field

from kubeproof.impl.election import attempt, clock, release
from kubeproof.impl.election.attempt import Verdict
from kubeproof.impl.election.options import Options
from kubeproof.impl.election.record import NO_IDENTITY, NO_VERSION, Answer
from kubeproof.impl.election.state import (
    Callback,
    CallbackKind,
    ElectorState,
    Event,
    Output,
    Phase,
    Signal,
    Step,
    Tick,
    is_leader,
)

_ACQUIRING = (Phase.ACQUIRE, Phase.ACQUIRE_WAIT)
_RENEWING = (Phase.RENEW, Phase.RENEW_RETRY, Phase.RENEW_WAIT)
_RECOVERING = clock.RECOVERING


@dataclass(frozen=True, slots=True)
class Elector:
    """The code of one candidate. It is stateless: `step` takes a state, and returns the next one with the outputs."""

    identity: str
    options: Options = field(default_factory=Options)

    def __post_init__(self) -> None:
        if self.identity == NO_IDENTITY:
            raise ValueError("lock identity is empty")

    def initial(self, wall_time: int | None = None) -> ElectorState:
        """Return the state before Run is called. With a wall clock the record contains times, which enlarge the state space."""
        bugs = self.options.bugs
        if wall_time is None and (bugs.expiry_by_renew_time or bugs.first_observation_by_renew_time):
            raise ValueError("who trusts the times in the record needs a wall clock")
        return ElectorState(wall_time=wall_time)

    def step(self, state: ElectorState, event: Event) -> Step | None:
        """Return the next state with the callbacks and requests in their order; None if the event is not enabled.

        A late response is enabled but has no effect, because its connection is closed.
        """
        if isinstance(event, Tick):
            return (clock.advance(self.options, state, event.ticks), ()) if event.ticks > 0 else None
        if isinstance(event, Answer):
            if event.identity != self.identity:
                return None
            if state.request is None or event.request_id != state.request.request_id:
                return state, ()
            return self._answer(state, event)
        match event:
            case Signal.START:
                return self._start(state)
            case Signal.CANCEL:
                return self._cancel(state)
            case Signal.RETRY:
                return self._retry(state)
            case Signal.DEADLINE_EXCEEDED:
                return self._deadline_exceeded(state)
            case Signal.REQUEST_FAILED:
                return None if state.request is None else self._answer(state, None)
            case Signal.WORK_RETURNED:
                return self._work_returned(state)
            case Signal.CRASH:
                return self._crash(state)

    def slack(self, state: ElectorState) -> int | None:
        """Return the number of ticks until a timer fires at the latest; None means that no timer runs (clock.slack)."""
        return clock.slack(self.options, state)

    def is_leader(self, state: ElectorState) -> bool:
        """Return whether the candidate was the holder at its last observation, which does not imply that it acts as leader."""
        return is_leader(state, self.identity)

    def is_healthy(self, state: ElectorState) -> bool:
        """Return the result of HealthzAdaptor: a leader that has not renewed for too long is unhealthy (k/k#82960)."""
        if self.options.recovery:  # with recovery a leader is healthy as long as it makes attempts: until Run returns
            return True
        if self.options.watchdog_timeout is None or not self.is_leader(state):
            return True
        return state.observed_age <= self.options.lease_duration + self.options.watchdog_timeout

    # events

    def _start(self, state: ElectorState) -> Step | None:
        again = state.phase is Phase.STOPPED and self.options.restart
        if state.phase is not Phase.IDLE and not again:
            return None
        # The request id survives, so that a late response to the previous Run is not taken for one to this Run.
        fresh = ElectorState(request_id=state.request_id, working=state.working, gated=state.gated, wall_time=state.wall_time)
        return self._begin_attempt(fresh, Phase.ACQUIRE)

    def _cancel(self, state: ElectorState) -> Step | None:
        if state.phase in _ACQUIRING:
            return self._return(attempt.give_up(self.options, state))
        if state.phase in (*_RENEWING, *_RECOVERING):
            state, cancelled = self._cancel_guarded(attempt.give_up(self.options, state))
            state, reported = self._report_transition(state)
            state, stopped = self._stop_renewing(state)
            return state, cancelled + reported + stopped
        if state.phase is Phase.RELEASE and state.guarded:
            return self._cancel_guarded(state)
        return None

    def _retry(self, state: ElectorState) -> Step | None:
        if not clock.retry_is_due(self.options, state):
            return None
        if state.phase is Phase.ACQUIRE_WAIT:
            return self._begin_attempt(state, Phase.ACQUIRE)
        if state.phase is Phase.RENEW_WAIT:
            return self._begin_renewal(state)
        if state.phase is Phase.RECOVER_WAIT:
            return self._begin_recovery(state)
        return self._begin_attempt(state, Phase.RENEW)

    def _deadline_exceeded(self, state: ElectorState) -> Step | None:
        if not clock.deadline_has_passed(self.options, state):
            return None
        failed = clock.recovery_has_failed(self.options, state)
        state = attempt.give_up(self.options, state)
        if state.phase is Phase.RELEASE:
            return self._return(state)
        if failed:
            return self._stop_renewing(state)
        return self._wait_to_recover(state) if state.phase is Phase.RECOVER else self._lose(state)

    def _answer(self, state: ElectorState, answer: Answer | None) -> Step:
        """Handle the response to the request in flight; None means that there was no response."""
        if state.phase is Phase.RELEASE:
            state = release.go_on(self.identity, self.options, state, answer)
            return self._return(state) if state.request is None else (state, (state.request,))
        state, verdict = attempt.go_on(self.identity, self.options, state, answer)
        if verdict is Verdict.PENDING:
            assert state.request is not None
            return state, (state.request,)
        if verdict is Verdict.SUCCEEDED:
            return self._acquired(state) if state.phase is Phase.ACQUIRE else self._renewed(state)
        if state.phase is Phase.RECOVER:
            return self._end_recovery(state) if verdict is Verdict.LOST else self._wait_to_recover(state)
        if verdict is Verdict.LOST:
            return self._lose(state)
        if state.phase is Phase.ACQUIRE:
            return self._report_transition(state._replace(phase=Phase.ACQUIRE_WAIT))
        if state.deadline_left == 0:
            return self._lose(state)
        # a change of the leader is reported when the renewal ends
        return state._replace(phase=Phase.RENEW_RETRY), ()

    def _work_returned(self, state: ElectorState) -> Step | None:
        if not state.working or state.guarded:
            return None
        state = state._replace(working=False)
        return self._release(state) if state.phase is Phase.DRAIN else (state, ())

    def _crash(self, state: ElectorState) -> Step | None:
        if state.phase in (Phase.IDLE, Phase.STOPPED) and not state.working:
            return None
        return ElectorState(
            Phase.STOPPED, request_id=attempt.give_up(self.options, state).request_id, wall_time=state.wall_time
        ), ()

    # the phases of Run

    def _begin_attempt(self, state: ElectorState, phase: Phase) -> Step:
        state = attempt.begin(self.identity, self.options, state._replace(phase=phase, waited=0, retry_ready=False))
        assert state.request is not None
        return state, (state.request,)

    def _begin_renewal(self, state: ElectorState) -> Step:
        """Start a renewal. Its deadline counts from now, not from the last renewal."""
        return self._begin_attempt(state._replace(deadline_left=self.options.renew_deadline), Phase.RENEW)

    def _acquired(self, state: ElectorState) -> Step:
        """Start to lead. The first renewal begins immediately."""
        state, reported = self._report_transition(state)
        state, outputs = self._begin_renewal(state._replace(guarded=True, working=True, gated=False))
        return state, (*reported, Callback(CallbackKind.ON_STARTED_LEADING, self.identity), *outputs)

    def _renewed(self, state: ElectorState) -> Step:
        """Wait for the next renewal.

        After a recovery the guarded context has not ended, so OnStartedLeading is not called again.
        """
        state = state._replace(phase=Phase.RENEW_WAIT, deadline_left=0, retry_ready=False)
        return self._report_transition(state._replace(recovery_left=0, gated=False, stop_reported=False))

    def _begin_recovery(self, state: ElectorState) -> Step:
        return self._begin_attempt(state._replace(deadline_left=self.options.renew_deadline), Phase.RECOVER)

    def _wait_to_recover(self, state: ElectorState) -> Step:
        return self._report_transition(state._replace(phase=Phase.RECOVER_WAIT, deadline_left=0))

    def _end_recovery(self, state: ElectorState) -> Step:
        state, reported = self._report_transition(state)
        state, stopped = self._stop_renewing(state)
        return state, reported + stopped

    def _close_gate(self, state: ElectorState) -> ElectorState:
        return state._replace(gated=self.options.write_gate and state.working)

    def _lose(self, state: ElectorState) -> Step:
        """Handle the failure of a renewal, either at its deadline or because the lease is lost."""
        state, reported = self._report_transition(state._replace(deadline_left=0, retry_ready=False))
        if self.options.bugs.lost_leader_keeps_renewing:
            state = state._replace(phase=Phase.RENEW_WAIT)
            return state, (*reported, Callback(CallbackKind.ON_STOPPED_LEADING, self.identity))
        if self.options.recovery:
            state = self._close_gate(state)._replace(stop_reported=True, recovery_left=self.options.recovery_deadline)
            state, requests = self._begin_recovery(state)
            return state, (*reported, Callback(CallbackKind.ON_STOPPED_LEADING, self.identity), *requests)
        state, stopped = self._stop_renewing(state)
        return state, reported + stopped

    def _stop_renewing(self, state: ElectorState) -> Step:
        """Stop renewing and release the lease.

        The guarded context ends after the release, unless an option reverses the order.
        """
        cancelled: tuple[Output, ...] = ()
        state = state._replace(recovery_left=0)
        if self.options.recovery:
            state = self._close_gate(state)
        if self.options.cancels_first:
            state, cancelled = self._cancel_guarded(state)
        if self.options.drain_before_release and state.working:
            return state._replace(phase=Phase.DRAIN, waited=0, deadline_left=0, retry_ready=False), cancelled
        state, outputs = self._release(state)
        return state, cancelled + outputs

    def _release(self, state: ElectorState) -> Step:
        if not self.options.release_on_cancel:
            return self._return(state)
        state = release.begin(self.identity, self.options, state)
        return self._return(state) if state.request is None else (state, (state.request,))

    def _return(self, state: ElectorState) -> Step:
        """Return from Run. Afterwards only a watchdog reads the elector's state, and the guarded work may still run."""
        state, cancelled = self._cancel_guarded(state)
        ended = ElectorState(
            Phase.STOPPED,
            request_id=state.request_id,
            working=state.working,
            gated=self._close_gate(state).gated,
            fencing_token=state.fencing_token if state.working else NO_VERSION,
            wall_time=state.wall_time,
        )
        if self.options.watchdog_timeout is not None and self.is_leader(state):
            ended = ended._replace(observed_record=state.observed_record, observed_age=state.observed_age)
        stopped = () if state.stop_reported else (Callback(CallbackKind.ON_STOPPED_LEADING, self.identity),)
        return ended, (*cancelled, *stopped)

    def _cancel_guarded(self, state: ElectorState) -> Step:
        """End the guarded context. The work ends with it, unless it drains slowly."""
        if not state.guarded:
            return state, ()
        working = self.options.slow_drain
        token = state.fencing_token if working else NO_VERSION
        state = state._replace(guarded=False, working=working, gated=state.gated and working, fencing_token=token)
        return state, (Callback(CallbackKind.GUARDED_CONTEXT_CANCELLED, self.identity),)

    def _report_transition(self, state: ElectorState) -> Step:
        """Report the observed leader if it has changed (client-go's maybeReportTransition)."""
        leader = state.observed_record.holder_identity
        if leader == state.reported_leader:
            return state, ()
        return state._replace(reported_leader=leader), (Callback(CallbackKind.ON_NEW_LEADER, leader),)
