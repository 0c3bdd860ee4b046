"""A randomized test of the reference's version of client-go's LeaderElector (impl/election), across all of its options.

Two or three electors with random options and independent clocks compete for a Lease. Requests and responses are delayed or
lost, processes crash or are cancelled, and the Lease is sometimes deleted. `Electors` chooses the steps, and `Process` checks
the rules (rules.py) after each.

An elector is *guarded* while the context of its OnStartedLeading callback is not cancelled, and *working* while the work that
this has started still runs.
"""

from fractions import Fraction
from typing import Any, NamedTuple

from kubeproof.conformance.systems.white_box.election import rules
from kubeproof.conformance.systems.white_box.election.lease import Knowledge, Lease
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.election import (
    Answer,
    Callback,
    CallbackKind,
    Elector,
    ElectorState,
    Event,
    FenceState,
    Options,
    Outcome,
    Phase,
    Request,
    Signal,
    Tick,
    fenced_write,
    guarded_leader,
    works,
)
from kubeproof.impl.sim.streams import Stream

RULES = (
    rules.REGISTER,
    rules.TAKEOVER,
    rules.RECORD,
    rules.ACQUIRED,
    rules.DEADLINE,
    rules.RELEASE,
    rules.RECOVERY,
    rules.CALLBACKS,
    rules.TOKENS,
    rules.WATCHDOG,
    rules.TIMING,
)
SITUATIONS = rules.A_TAKEOVER, rules.A_LATE_RESPONSE, rules.A_DELETION, rules.A_RECOVERY
SWITCHES = "release_on_cancel", "slow_drain", "release_only_own", "cancel_before_release", "drain_before_release", "write_gate"
TIMERS = Signal.DEADLINE_EXCEEDED, Signal.RETRY, Signal.REQUEST_FAILED


class Call(NamedTuple):
    """A request in flight, or its response."""

    sender: Process
    request: Request
    response: Answer | None = None


class Process:
    """An elector, with the rules for each of its steps."""

    def __init__(self, monitor: Monitor, lease: Lease, identity: str, options: Options) -> None:
        self.elector = Elector(identity, options)
        self.knowledge = Knowledge(monitor, lease, identity, options)
        self.state = self.elector.initial()
        self.awaited: Request | None = None
        self._monitor = monitor
        self._options = options

    def take(self, event: Event, request: Request | None = None) -> list[Call] | None:
        """Take a step if it is enabled, and return its calls. A response comes with its `request`."""
        before = self.state
        step = self.elector.step(self.state, event)
        if step is None:
            return None
        monitor = self._monitor
        (self.state, outputs) = step
        acquired = 0
        monitor.step(self.elector.identity, f"handles {event}")
        if isinstance(event, Tick):
            self.knowledge.now += event.ticks
        elif isinstance(event, Answer) and request is not None:
            if request is not self.awaited:
                monitor.witness(rules.A_LATE_RESPONSE, self.awaited and request.record and event.outcome is Outcome.OK)
                monitor.require(rules.ACQUIRED, step == (before, ()), "the response to an abandoned request has an effect")
            elif self.knowledge.learn(request, event):
                acquired = event.resource_version
        calls = [Call(self, output) for output in outputs if isinstance(output, Request)]
        for call in calls:
            self.knowledge.check_write(call.request)
            self._check_write(call.request, before)
        if calls:
            self.awaited = calls[-1].request
        elif not self.state.request:
            self.awaited = None
        self._check_context(before, event, [output.kind for output in outputs if isinstance(output, Callback)])
        self._check_leader(before, acquired)
        return calls

    def _check_write(self, request: Request, before: ElectorState) -> None:
        options = self._options
        state = self.state
        require = self._monitor.require
        if request.record is None:
            return
        if request.record.holder_identity:
            if options.recovery and before.guarded:
                old = self.knowledge.find_overwritten(request)
                require(rules.RECOVERY, old and old.holder_identity == request.identity, "it writes a lease that is not its own")
            return
        require(rules.RELEASE, before.observed_record.holder_identity == request.identity, "it knows that another is the holder")
        require(rules.RELEASE, options.release_on_cancel, "it releases the lease without the option")
        require(rules.RELEASE, not (options.cancel_before_release and state.guarded), "it releases before it cancels")
        require(rules.RELEASE, not (options.drain_before_release and state.working), "it releases while its work runs")
        require(rules.RELEASE, not (options.recovery and options.write_gate and works(state)), "it releases with an open gate")

    def _check_context(self, before: ElectorState, event: Event, called: list[CallbackKind]) -> None:
        state = self.state
        options = self._options
        require = self._monitor.require
        if event is Signal.CRASH:
            require(rules.CALLBACKS, not state.working and not state.guarded, "its work survives the crash")
            return
        reported = CallbackKind.ON_STARTED_LEADING in called, CallbackKind.GUARDED_CONTEXT_CANCELLED in called
        has_started = state.guarded and not before.guarded
        has_ended = before.guarded and not state.guarded
        self._monitor.expect(rules.CALLBACKS, "start and end", reported, (has_started, has_ended))
        has_returned = state.phase is Phase.STOPPED
        require(rules.CALLBACKS, not (state.guarded and (has_returned or event is Signal.CANCEL)), "the guarded context goes on")
        require(rules.CALLBACKS, not (has_returned and options.write_gate and works(state)), "the gate stays open after Run")
        is_draining = options.slow_drain and before.working and event is not Signal.WORK_RETURNED
        self._monitor.expect(rules.CALLBACKS, "whether its work runs", state.working, state.guarded or is_draining)
        if before.guarded and not before.stop_reported and (has_returned or state.phase is Phase.RECOVER):
            require(rules.CALLBACKS, CallbackKind.ON_STOPPED_LEADING in called, "OnStoppedLeading is not called")

    def _check_leader(self, before: ElectorState, acquired: int) -> None:
        """Check the state after a step in which the elector has learned that it wrote the version `acquired`, if not 0."""
        monitor = self._monitor
        state = self.state
        options = self._options
        knowledge = self.knowledge
        self._monitor.expect(rules.CALLBACKS, "whether it acts as leader", guarded_leader(state), state.guarded and works(state))
        became_leader = guarded_leader(state) and not guarded_leader(before)
        became_active = works(state) and not works(before)
        if became_leader or became_active:
            monitor.require(rules.ACQUIRED, acquired, "it leads without a successful write")
            monitor.witness(rules.A_RECOVERY, before.guarded)
        if acquired:
            was_holder = before.guarded and before.observed_record.holder_identity == self.elector.identity
            monitor.expect(rules.TOKENS, "the token", state.fencing_token, before.fencing_token if was_holder else acquired)
        elif state.guarded:
            monitor.expect(rules.TOKENS, "the token", state.fencing_token, before.fencing_token)
        if guarded_leader(state) and (options.write_gate or not options.recovery):
            knowledge.check_deadline(options.renew_deadline if _releases_first(options) else 0)
        elif state.guarded and options.recovery_deadline:
            release_time = options.renew_deadline if options.release_on_cancel else 0
            knowledge.check_deadline(options.recovery_deadline + release_time)

    def check_watchdog(self) -> None:
        """Check the health that the elector would report after a pause."""
        options = self._options
        if options.watchdog_timeout is not None and not options.recovery and self.state.phase is Phase.RENEW_WAIT:
            left = options.lease_duration + options.watchdog_timeout - (self.knowledge.now - (self.knowledge.renewed or 0))
            steps = [self.elector.step(self.state, Tick(ticks)) for ticks in (left, left + 1)]
            healthy = [step and self.elector.is_healthy(step[0]) for step in steps]
            self._monitor.expect(rules.WATCHDOG, f"its health after {left} and {left + 1} more ticks", healthy, [True, False])


class Electors:
    """An execution of two or three electors."""

    def __init__(self, monitor: Monitor, stream: Stream) -> None:
        self._monitor = monitor
        self._stream = stream
        self._lease = Lease(monitor)
        self._processes = [
            Process(monitor, self._lease, identity, self._draw_options()) for identity in "abc"[: stream.between(2, 3)]
        ]
        self._calls: list[Call] = []
        self._fence = FenceState()
        self._highest_token = 0
        self._haste = stream.choose((0.6, 0.8, 0.9))
        """The probability that a step transmits a message if one is in flight."""

    def step(self) -> None:
        """Take a random step."""
        stream = self._stream
        process = stream.choose(self._processes)
        if self._calls and stream.chance(self._haste):
            self._transmit(self._calls.pop(-1 if stream.chance(0.6) else stream.below(len(self._calls))))
        elif stream.chance(0.01):
            self._lease.delete()
        elif stream.chance(0.15):
            self._take(process, stream.choose([*Signal, Signal.WORK_RETURNED, Signal.REQUEST_FAILED]))
        elif not self._take(process, Signal.START):
            self._pass_time(process)

    def _draw_options(self) -> Options:
        stream = self._stream
        settings: dict[str, Any] = {name: stream.chance(0.5) for name in SWITCHES}
        settings |= {"recovery": stream.chance(0.4), "fast_path": stream.chance(0.7), "release_gets_first": stream.chance(0.7)}
        recovery_deadline = stream.choose((0, 4))
        settings["recovery_deadline"] = recovery_deadline if settings["recovery"] else 0
        settings["watchdog_timeout"] = stream.choose((None, 1))
        settings["retry_period"] = stream.between(1, 2)
        settings["renew_deadline"] = settings["retry_period"] + stream.between(1, 2)
        options = Options(
            lease_duration=stream.between(5, 7), restart=True, fencing=True, request_timeout=stream.choose((0, 2)), **settings
        )
        self._check_timing(settings, options)
        return options

    def _check_timing(self, settings: dict[str, Any], options: Options) -> None:
        """Check that variants of the options whose timing is just unsafe are rejected."""
        ratio = self._stream.choose((Fraction(1), Fraction(3, 2)))
        delay = self._stream.below(3)
        longest_activity = delay + options.retry_period + options.renew_deadline
        if _releases_first(options):
            longest_activity += options.renew_deadline
        unsafe: tuple[dict[str, Any], ...] = (
            {"lease_duration": options.renew_deadline},
            {"retry_period": options.renew_deadline},
            {
                "lease_duration": int(ratio * longest_activity),
                "validated_timing": True,
                "clock_ratio_max": ratio,
                "response_delay_max": delay,
            },
        )
        for change in unsafe:
            self._monitor.require(rules.TIMING, not _is_accepted(settings | change), f"{settings | change} is accepted")

    def _take(self, process: Process, event: Event, request: Request | None = None) -> bool:
        calls = process.take(event, request)
        self._calls += calls or ()
        return calls is not None

    def _transmit(self, call: Call) -> None:
        if call.response is not None:
            self._take(call.sender, call.response, call.request)
        elif self._stream.chance(0.9):
            self._calls.append(call._replace(response=self._lease.serve(call.request)))

    def _pass_time(self, process: Process) -> None:
        """Fire a timer that is due, or advance the elector's clock no further than to the next one."""
        slack = process.elector.slack(process.state)
        if slack == 0:
            has_timed_out = process.elector.options.request_timeout and process.state.request_left == 0
            signals = self._stream.shuffled(TIMERS if has_timed_out else TIMERS[:2])
            self._monitor.require(
                rules.DEADLINE, any(self._take(process, signal) for signal in signals), "a timer is due, but none fires"
            )
        else:
            self._take(process, Tick(self._stream.between(1, slack or 3)))
        process.check_watchdog()
        if process.state.working and (token := process.state.fencing_token):
            fence = fenced_write(self._fence, token)
            self._monitor.expect(
                rules.TOKENS, f"whether token {token} is accepted", fence is not None, token >= self._highest_token
            )
            self._fence = fence or self._fence
            self._highest_token = max(token, self._highest_token)


def _releases_first(options: Options) -> bool:
    """Return whether a leader that has lost its lease is still active during the release."""
    stops = options.cancel_before_release or options.drain_before_release or (options.recovery and options.write_gate)
    return options.release_on_cancel and not stops


def _is_accepted(settings: dict[str, Any]) -> bool:
    try:
        Options(**settings)
    except ValueError:
        return False
    return True
