"""The entry point of the leader election model: builds what `kubeproof explore` searches from a scenario's options.

`model` validates the options, creates the candidates, the Lease and the optional guarded resource, and selects the properties
that apply. Time passes for all candidates together, tick by tick. For long durations that would give too many states, so the
model is then wrapped in the symbolic time of `zones`.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import partial
from itertools import product
from typing import Any

from kubeproof.conformance.explore.system import Event, JointEvent, Local, Message, Model, Step, Symmetry, list_budget_names
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.election.model import properties
from kubeproof.conformance.systems.election.model.candidate import (
    CANCELS,
    CRASHES,
    FAILURES,
    PAUSE,
    PAUSES,
    SIGNALS,
    SKIP,
    TICK,
    Call,
    Candidate,
    CandidateComponent,
    Write,
    Written,
)
from kubeproof.conformance.systems.election.model.describe import Describe
from kubeproof.conformance.systems.election.model.labels import (
    DRAINS,
    LABELS,
    RECOVERED,
    RELEASE_LABELS,
    RESOURCE_LABELS,
    SIGNAL_LABELS,
)
from kubeproof.conformance.systems.election.model.lease import Lease, LeaseComponent, Resource, ResourceComponent
from kubeproof.conformance.systems.election.model.narration import narrate
from kubeproof.conformance.systems.election.model.renaming import IDENTITIES, rename
from kubeproof.conformance.systems.election.model.verbs import VERBS, word_tick
from kubeproof.conformance.systems.election.model.zones import build_zone_model
from kubeproof.impl.election import KNOWN_BUGS, Answer, Bugs, Elector, Options, Signal
from kubeproof.impl.election.clock import Timer

TICKS = "ticks"

BY_TICKS_MAX = 64
"""Up to this duration every tick is explored by itself; beyond it the number of states would grow too large."""
DURATION_MAX = 86_400
"""The longest duration of a scenario: a day, with ticks of a second."""


@dataclass(frozen=True, slots=True)
class Election:
    """The system: the candidates, then the Lease, then the resource if there is one."""

    candidates: tuple[CandidateComponent, ...]
    lease: LeaseComponent
    resource: ResourceComponent | None

    def initial(self) -> tuple[Local, ...]:
        """Return the state in which no candidate runs, and there is no Lease."""
        last = () if self.resource is None else (Resource(),)
        return (*(candidate.initial() for candidate in self.candidates), Lease(), *last)

    def events(self, component: int, state: Local) -> Iterator[Event]:
        """Yield the events of a component. Only candidates act by themselves."""
        if isinstance(state, Candidate):
            yield from self.candidates[component].events(state)

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Apply one of these events, or a candidate's part of a tick."""
        assert isinstance(state, Candidate)
        return self.candidates[component].step(state, event)

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Deliver a call, a response or a notice of a write. All of them are synchronous."""
        body = message.body
        if isinstance(state, Candidate):
            assert isinstance(body, Written | Answer)
            return self.candidates[component].receive(state, body)
        if isinstance(state, Lease):
            assert isinstance(body, Call)
            return self.lease.receive(state, body, IDENTITIES.index(body.request.identity))
        assert isinstance(state, Resource)
        assert isinstance(body, Write)
        assert self.resource is not None
        return self.resource.receive(state, body)

    def timers(self, component: int, state: Local) -> Iterator[Timer]:
        """Return the timers that run in a component."""
        if isinstance(state, Candidate):
            yield from self.candidates[component].generate_timers(state)


def model(
    candidates: int = 2,
    lease_duration: int = 4,
    renew_deadline: int = 2,
    retry_period: int = 1,
    request_timeout: int = 0,
    drain: int = 0,
    slow_clocks: int = 0,
    last_lease_duration: int = 0,
    last_renew_deadline: int = 0,
    recovery_deadline: int = 0,
    wall_clock_offset: int = 0,
    ticks: int = 0,
    writes: int = 0,
    crashes: int = 0,
    cancels: int = 0,
    failures: int = 0,
    pauses: int = 0,
    *,
    latency: bool = False,
    release_on_cancel: bool = False,
    restart: bool = False,
    release_gets_first: bool = True,
    release_only_own: bool = False,
    cancel_before_release: bool = False,
    drain_before_release: bool = False,
    lease_recovery: bool = False,
    write_gate: bool = False,
    validated_timing: bool = False,
    resource: bool = False,
    fencing: bool = False,
    any_release: bool = False,
    recovery: bool = False,
    progress: bool = False,
    symmetry: bool = False,
    bugs: Collection[str] = (),
) -> Model:
    """Build the model of the candidates a, b, ... that compete for one Lease. Times are ticks, and counts of events are
    budgets.

    - `request_timeout` is that of the HTTP client; 0 means none. With `latency`, responses take time, and an abandoned request
      may still be applied. Without it, a request is applied and responded to in one step, or never.
    - `slow_clocks` is k if a clock may skip one tick in k, so that the fastest is k / (k - 1) times as fast as the slowest.
      With 0, all clocks are equal.
    - `drain` is the longest time for which the guarded work keeps running after its context has ended.
    - `last_lease_duration` and `last_renew_deadline` are those of the last candidate, if not 0.
    - If a bug trusts wall clocks, each is `wall_clock_offset` ahead of the one before, and time stops after `ticks`.
    - `writes` bounds the writes of the Lease; 0 means no bound.
    - With `resource`, the guarded work writes a resource, which checks the fencing token if `fencing` is set.
    - `validated_timing` raises the lease duration to a safe value, if it is shorter.
    - `any_release` disables the check of `release_only_own`.
    - `recovery` checks that there can always be a leader again, and `progress` that there will be.
    - `lease_recovery`, `recovery_deadline` and `write_gate` are the elector's options Recovery and WriteGate.

    The other options are those of the elector (impl.election.Options). No elector can guarantee a single leader if processes
    pause, so that is not checked with `pauses`. Raises InvalidInput for options that contradict each other.
    """
    injected = _inject_bugs(bugs)
    keeps_wall_clocks = injected.expiry_by_renew_time or injected.first_observation_by_renew_time
    problems = (
        (not 1 <= candidates <= len(IDENTITIES), f"candidates: expected 1 to {len(IDENTITIES)}, got {candidates}"),
        (slow_clocks == 1, "slow_clocks: expected 0 or at least 2, got 1"),
        (keeps_wall_clocks and not ticks, "ticks: expected a number, as bugs that trust wall clocks need them bounded"),
        (resource and not writes, "writes: expected a number, as a resource needs them bounded"),
        (
            validated_timing and latency and not request_timeout,
            "request_timeout: expected a number, as without one nothing bounds when a candidate learns that it is leader",
        ),
        (
            symmetry and (last_lease_duration + last_renew_deadline + wall_clock_offset > 0),
            "symmetry: expected candidates that are alike",
        ),
    )
    for is_wrong, problem in problems:
        if is_wrong:
            raise InvalidInput("size", None, problem)
    settings: dict[str, Any] = {
        "retry_period": retry_period,
        "release_on_cancel": release_on_cancel,
        "restart": restart,
        "request_timeout": request_timeout,
        "slow_drain": drain > 0,
        "fencing": resource,
        "release_gets_first": release_gets_first,
        "release_only_own": release_only_own,
        "cancel_before_release": cancel_before_release,
        "drain_before_release": drain_before_release,
        "recovery": lease_recovery,
        "recovery_deadline": recovery_deadline,
        "write_gate": write_gate,
        "clock_ratio_max": Fraction(slow_clocks, slow_clocks - 1) if slow_clocks else Fraction(1),
        "response_delay_max": request_timeout if latency else 0,
        "bugs": injected,
    }
    budgets: dict[str, int | None] = {CRASHES: crashes, CANCELS: cancels, FAILURES: failures, PAUSES: pauses}
    without = {
        event for event in (*SIGNALS.values(), PAUSE) if not all(budgets[budget] for budget in list_budget_names(event.costs))
    }
    if not drain:
        without.add(SIGNALS[Signal.WORK_RETURNED])
    all_but_last = _build_options(settings, lease_duration, renew_deadline, validated=validated_timing)
    last = _build_options(
        settings, last_lease_duration or lease_duration, last_renew_deadline or renew_deadline, validated=validated_timing
    )
    components = tuple(
        CandidateComponent(
            Elector(IDENTITIES[number], all_but_last if number < candidates - 1 else last),
            lease=candidates,
            resource=candidates + 1 if resource else None,
            latency=latency,
            slow_clocks=slow_clocks,
            drain=drain,
            relative=not writes,
            wall_time=number * wall_clock_offset if keeps_wall_clocks else None,
            without=frozenset(without),
        )
        for number in range(candidates)
    )
    if keeps_wall_clocks:
        budgets[TICKS] = ticks
    can_renew = properties.CAN_RENEW if candidates == 1 else properties.LEADER_AGAIN
    election = Election(
        components, LeaseComponent(candidates, writes, injected), ResourceComponent(fencing) if resource else None
    )
    names = [*IDENTITIES[:candidates], "lease"]
    labels = [label for signal, label in SIGNAL_LABELS.items() if SIGNALS[signal] not in without]
    labels += LABELS
    if release_on_cancel:
        labels += RELEASE_LABELS
    if lease_recovery:
        labels.append(RECOVERED)
    if drain_before_release:
        labels.append(DRAINS)
    if resource:
        names.append("resource")
        labels += RESOURCE_LABELS
    ticking = tuple(_generate_ticks(candidates, slow=slow_clocks > 0, costs=TICKS if keeps_wall_clocks else None))
    verbs = VERBS | {tick.name: word_tick(_list_slow(tick.parts)) for tick in ticking}
    by_ticks = Model(
        election,
        tuple(names),
        messages_max=0,
        budgets=budgets,
        joint_events=ticking,
        time_budget=TICKS,
        symmetry=Symmetry(tuple(range(candidates)), rename) if symmetry else None,
        always=tuple(
            _select(
                (properties.ONE_GUARDED_LEADER, not pauses),
                (properties.ONE_WORKING_LEADER, not pauses and drain),
                (properties.RELEASE_ONLY_OWN, not any_release),
                (properties.RELEASE_IS_TRIED, True),
                (properties.TRANSITIONS, True),
                (properties.WRITES_IN_ORDER, resource),
            )
        ),
        sometimes=tuple(
            _select(
                (properties.A_LEADER, True),
                (properties.A_FAILOVER, candidates > 1),
                (properties.A_RELEASE, release_on_cancel),
                (properties.AN_AMBIGUOUS_RENEWAL, latency and failures),
            )
        ),
        may_end=None if writes or keeps_wall_clocks else lambda *_: False,  # Without a bound, a final state is a deadlock.
        recoverable=(can_renew,) if recovery else (),
        eventually=(properties.LED_IN_THE_END,) if progress else (),
        labels=tuple(labels),
        describe=Describe(relative=not writes),
        verbs=verbs,
        narrate=partial(narrate, verbs, names),
        bounds={"writes": writes},
        faults=(CRASHES, FAILURES, PAUSES),
    )
    longest = max(lease_duration, request_timeout, drain, recovery_deadline, last_lease_duration, last_renew_deadline)
    if longest <= BY_TICKS_MAX or slow_clocks or keeps_wall_clocks or recovery or progress:
        return by_ticks
    return build_zone_model(by_ticks, election.timers)


DURATIONS = ("lease_duration", "renew_deadline", "retry_period", "request_timeout", "drain", "recovery_deadline")
vars(model)["sizes_max"] = dict.fromkeys((*DURATIONS, "last_lease_duration", "last_renew_deadline"), DURATION_MAX)


def _build_options(settings: Mapping[str, Any], lease_duration: int, renew_deadline: int, *, validated: bool) -> Options:
    """Build a candidate's options. Raises InvalidInput for those that NewLeaderElector rejects."""
    try:
        options = Options(lease_duration=lease_duration, renew_deadline=renew_deadline, **settings)
    except ValueError as problem:
        raise InvalidInput("size", None, str(problem)) from problem
    if not validated:
        return options
    return replace(options, lease_duration=max(lease_duration, options.safe_lease_duration), validated_timing=True)


def _select[T](*choices: tuple[T, object]) -> Iterator[T]:
    return (choice for choice, wanted in choices if wanted)


def _generate_ticks(candidates: int, *, slow: bool, costs: str | None) -> Iterator[JointEvent]:
    """Yield the tick of all clocks and, if clocks may be slow, each tick that some but not all of them skip."""
    for parts in product((TICK, SKIP) if slow else (TICK,), repeat=candidates):
        behind = _list_slow(parts)
        if len(behind) < candidates:
            yield JointEvent("tick" + (f" ({', '.join(behind)} slow)" if behind else ""), parts, costs)


def _list_slow(parts: Sequence[Event | None]) -> list[str]:
    """Return the candidates whose clocks skip a tick."""
    return [identity for identity, part in zip(IDENTITIES, parts, strict=False) if part is SKIP]


def _inject_bugs(names: Collection[str]) -> Bugs:
    require_known("bugs", names, KNOWN_BUGS)
    return Bugs(**dict.fromkeys(names, True))
