"""The refinement mapping from the model of leader election (model/) to the proven specification, models/election.

With it, `kubeproof explore` checks that each step of a candidate, the Lease or the guarded resource is a sequence of the
specification's actions, so that the proof applies to impl/election.

A candidate is mapped to its phase and timer, the record that it has observed and its age, its fencing token, and its request in
flight. The Lease is mapped to its version, and the resource to the highest token. A response carries the record of a version as
a fact, on which its receiver may then rely.

The model usually has only relative versions, "current" and "stale" (model/versions.py), so a write renames the versions that
candidates remember. To the specification that must not look like a change. Within one step, each version therefore keeps the
name that it had before the step.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from fractions import Fraction
from functools import partial
from itertools import chain, product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event, JointEvent, Local, Message, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Fact, Facts, Known, Values, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Part, Progress, Reading, RefinementMap
from kubeproof.conformance.refinement.once import ContentInterner, IdentityCache
from kubeproof.conformance.systems.election.model import Election, versions
from kubeproof.conformance.systems.election.model.candidate import (
    PAUSE,
    RESPONSE,
    SIGNALS,
    SKIP,
    TICK,
    WRITE,
    Candidate,
    Write,
    Written,
)
from kubeproof.conformance.systems.election.model.candidate import Call as Served
from kubeproof.conformance.systems.election.model.labels import WRITTEN
from kubeproof.conformance.systems.election.model.lease import Lease, Resource
from kubeproof.conformance.systems.election.model.model import BY_TICKS_MAX
from kubeproof.conformance.systems.election.model.renaming import IDENTITIES
from kubeproof.conformance.systems.election.model.zones import Zones
from kubeproof.impl.election import (
    Answer,
    ElectorState,
    LeaderElectionRecord,
    Options,
    Outcome,
    Phase,
    Request,
    Signal,
    Verb,
    guarded_leader,
    works,
)
from kubeproof.impl.election.clock import deadline_has_passed
from kubeproof.impl.election.record import NO_IDENTITY, NO_VERSION
from kubeproof.models import election as spec
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Function, Quantified, Relation, Variable, ite
from kubeproof.models.logic.rewriting import Update, substitute

NEXT = versions.CURRENT + 1
"""The name of the version that a write creates, while the one before is still called CURRENT."""

LEADING = {
    Phase.RENEW_WAIT: spec.renew_wait,
    Phase.RENEW: spec.renew,
    Phase.RENEW_RETRY: spec.renew,
    Phase.RELEASE: spec.release,
}
"""The phases in which a candidate may act as leader, each with its relation in the specification."""

NOT_RUNNING = (Phase.IDLE, Phase.STOPPED)


class Sent(NamedTuple):
    """A request as an element of the specification. The flags tell an abandoned (`late`) request from an equal new one."""

    request: Request
    over: int | None
    """What the version that it overwrites is called; None for an update that does not say so."""
    late: bool = False
    new: bool = False
    """Whether it is sent in the current step."""

    def __hash__(self) -> int:
        """Hash only the cheap fields, since there are few requests at a time."""
        return hash((self.over, self.late, self.new))

    @property
    def releases(self) -> bool:
        return self.request.record is not None and self.request.record.holder_identity == NO_IDENTITY


class CandidateView(NamedTuple):
    """A candidate's local state, with the names that its versions and requests have in the current step."""

    state: Candidate
    observed: int
    answered: int
    """The version in the response in flight."""
    in_flight: tuple[Sent, ...]
    """The update or creation whose response is awaited, if there is one."""
    late: frozenset[Sent]

    @property
    def elector(self) -> ElectorState:
        return self.state.elector

    @property
    def phase(self) -> Phase:
        return self.state.elector.phase

    @property
    def guarded(self) -> bool:
        return guarded_leader(self.state.elector)

    @property
    def requests(self) -> list[Sent]:
        return [*self.late, *self.in_flight]

    @property
    def new(self) -> tuple[Sent, ...]:
        return tuple(request for request in self.in_flight if request.new)


class ReceivedResponse(NamedTuple):
    """The response that an elector handles in a step, and the name of the version in it."""

    answer: Answer
    version: int


@dataclass(frozen=True, slots=True)
class Step:
    """A candidate's local step."""

    who: str
    before: CandidateView
    cause: Event | Written | Answer
    heard: ReceivedResponse | None
    after: CandidateView

    @property
    def event(self) -> str | None:
        """The name of the event, None for a message."""
        return self.cause.name if isinstance(self.cause, Event) else None


# ---- time


def restrict_to_candidate(action: Action) -> Action:
    """Restrict an action on all candidates to the one candidate `n`, so that it can explain a local step.

    Its guards must be conjunctions over the candidates, and no update may read another candidate's state. Then the action is
    enabled if each of its parts is, and has the combined effect of these parts.
    """
    own = Variable("n", spec.Candidate)
    part = Action(action.name, (own, *action.parameters), action.says)
    for name, guard in action.guards.items():
        assert isinstance(guard, Quantified)
        assert guard.universal
        (bound,) = guard.variables
        part.guards[name] = substitute(guard.body, {bound: own})
    for symbol, (parameters, body) in action.updates.items():
        (bound,) = parameters
        assert isinstance(symbol, Relation | Function)
        part.updates[symbol] = Update(parameters, ite(bound == own, body, symbol(bound)))
    return part


BY_CANDIDATE = replace(
    spec.election, actions=spec.election.actions | {"time_passes": restrict_to_candidate(spec.election.actions["time_passes"])}
)
"""The specification in which time passes for one candidate at a time, as it does in local steps."""


class Clock(Enum):
    """The behaviour of a clock in a tick. A clock that has skipped one catches up gradually."""

    ON_TIME = "on time"
    CATCHES_UP = "catches up"
    SKIPS = "skips"


Passage = tuple[Clock, ...]
"""The behaviour of each candidate's clock in a tick."""


def generate_passages(joint: JointEvent) -> Iterator[Passage]:
    """Yield what the clocks may do in a joint event. Those that do not skip this tick may have skipped an earlier one."""
    parts = [part for part in joint.parts if part is not None]
    return product(*([Clock.SKIPS] if part == SKIP else [Clock.ON_TIME, Clock.CATCHES_UP] for part in parts))


def classify_clock(candidate: Candidate, event: Event) -> Clock:
    """Return the behaviour of a candidate's clock in a joint event."""
    if event.name == SKIP.name:
        return Clock.SKIPS
    return Clock.CATCHES_UP if candidate.credit else Clock.ON_TIME


def compute_lag(credit: int, options: Options) -> Fraction:
    """Return how far the specification's continuous clock is ahead of the model's reading, which has `credit` ticks to catch
    up.

    The reading advances by one tick or by none. The continuous clock advances by 1, or by 1 / clock_ratio while the reading
    skips a tick or catches up, so it is never slower than that.
    """
    return credit * (1 - 1 / options.clock_ratio_max) if credit else Fraction(0)


# ---- the world


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    if isinstance(model.system, Zones):
        return [f"a duration over {BY_TICKS_MAX} ticks"]
    if not isinstance(model.system, Election):
        return [OtherSystems.than("election")]
    first = model.system.candidates[0]
    options = model.system.candidates[0].elector.options
    unsupported = {
        "latency without request_timeout": first.latency and not options.request_timeout,
        "lease_recovery without write_gate": options.recovery and not options.write_gate,
        "lease_recovery with resource": options.recovery and options.fencing,
    }
    return [what for what, is_used in unsupported.items() if is_used]


def build_world(model: Model, system: Election) -> World:
    """Build the universes (candidates, versions, passages of time) and the constants. Durations are in ticks."""
    options = {candidate.elector.identity: candidate.elector.options for candidate in system.candidates}
    common = system.candidates[0].elector.options
    slow_clocks = system.candidates[0].slow_clocks
    passages = list(dict.fromkeys(chain.from_iterable(map(generate_passages, model.joint_events))))
    clocks = {(passage, who): clock for passage in passages for who, clock in zip(options, passage, strict=True)}
    return World(
        universes={
            spec.Candidate: list(options),
            spec.Passage: passages,
            spec.Version: range((system.lease.writes or NEXT) + 1),
        },
        rigid={},
        values={
            spec.lease_duration: {(who,): own.lease_duration for who, own in options.items()},
            spec.renew_deadline: {(who,): own.renew_deadline for who, own in options.items()},
            spec.retry_period: {(who,): own.retry_period for who, own in options.items()},
            spec.release_time: {(who,): 0 if own.stops_first else own.renew_deadline for who, own in options.items()},
            spec.response_delay.symbol: {(): common.response_delay_max},
            spec.clock_ratio.symbol: {(): common.clock_ratio_max},
            # what fires a timer is a tick, which has made up for a bit of the one that was skipped
            spec.rounding.symbol: {(): compute_lag(max(0, slow_clocks - 2), common)},
            spec.elapsed: {at: 1 if clock is Clock.ON_TIME else 1 / common.clock_ratio_max for at, clock in clocks.items()},
            spec.ticks: {at: 0 if clock is Clock.SKIPS else 1 for at, clock in clocks.items()},
            spec.version_0.symbol: {(): NO_VERSION},
        },
    )


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate all steps of the candidates, the Lease and the resource."""
    assert isinstance(model.system, Election)
    common = build_world(model, model.system)
    options = {candidate.elector.identity: candidate.elector.options for candidate in model.system.candidates}
    mapped = Map(common, options, relative=not model.system.lease.writes)
    first = [*map(mapped.map_initial, IDENTITIES, model.system.initial())]
    progress = Progress(partial(map_for_liveness, mapped), UNNEEDED, partial(has_timed_out, options))
    return Reading(common, first, list(taken), mapped.abstract, (), stabilize_names, progress=progress)


# ---- progress

UNNEEDED = frozenset(
    {"leases_are_bounded", "fresh_request", "clocks_are_read", "responses_arrive", "lease_get", "elector_try", "elector_release"}
)
"""The assumptions of the liveness theorem that need not be tested on this model.

It has finitely many durations, numbers no requests, and serves each read from the Lease. Without a failure or a timeout, each
response arrives in time. And the elector itself must ensure that reading the same record does not restart its wait.

The theorem lets releases stop. Here a candidate that has begun one must go on with it, because no time passes while its request
is due. Releases still stop, as each ends a call of Run.
"""


def map_for_liveness(mapped: Map, component: int, state: Local) -> Part:
    """Map who runs and who is leader. On a loop without faults, those that run now are those that run forever."""
    if isinstance(state, Lease):
        return Part(mapped.map_lease(state.stored.resource_version))
    known = Known()
    if isinstance(state, Candidate):
        who = (IDENTITIES[component],)
        phase = state.elector.phase
        known.set(spec.runs, who, phase not in NOT_RUNNING and not state.paused)
        known.set(spec.was_paused, who, state.paused)
        for leading in LEADING.values():
            known.set(leading, who, guarded_leader(state.elector) and LEADING[phase] is leading)
    return Part(known)


def has_timed_out(options: Mapping[str, Options], taken: Transition) -> bool:
    """Return whether a candidate's deadline has passed before it has the response to its request."""
    component, before, *_ = taken
    if not isinstance(before, Candidate) or before.elector.request is None:
        return False
    return deadline_has_passed(options[IDENTITIES[component]], before.elector)


# ---- the mapping


class Map:
    """Translates steps. Each state is mapped once, as many steps share it."""

    def __init__(self, world: World, options: Mapping[str, Options], relative: bool) -> None:
        self.world = world
        self.options = options
        self.relative = relative
        self._alike: ContentInterner[Known] = ContentInterner()
        self._candidates = {who: self._alike.memoize(partial(map_candidate, who, own)) for who, own in options.items()}
        self._named = IdentityCache(view_candidate)
        self._remembered: IdentityCache[CandidateView, Facts] = IdentityCache(lambda seen: frozenset(derive_knowledge(seen)))
        self._resource = self._alike.memoize(map_resource)

    def map_initial(self, who: str, state: Local) -> First:
        """Map the initial state of a component."""
        if isinstance(state, Candidate):
            view = self._named(state)
            return First(self._candidates[who](view), self._remembered(view))
        if isinstance(state, Lease):
            version = state.stored.resource_version
            return First(self.map_lease(version), frozenset(derive_record_facts(version, state.stored.record)))
        assert isinstance(state, Resource)
        return First(self._resource(state), frozenset())

    def abstract(self, taken: Transition) -> Abstract:
        """Translate a step into the specification's terms."""
        component, before, trigger, taken_step = taken
        after = taken_step.state
        sends = taken_step.sends
        cause = trigger.body if isinstance(trigger, Message) else trigger
        if isinstance(before, Candidate) and isinstance(after, Candidate):
            assert isinstance(cause, Event | Written | Answer)
            return self._map_candidate_step(self.view_step(IDENTITIES[component], before, cause, after), sends)
        if isinstance(before, Lease) and isinstance(after, Lease):
            assert isinstance(cause, Served)
            return self._map_lease_step(before, cause.request, after, [message.body for message in sends])
        assert isinstance(before, Resource)
        assert isinstance(after, Resource)
        assert isinstance(cause, Write)
        calls = [("resource_write", {"v": cause.token})] if WRITTEN in taken_step.labels else []
        given = frozenset([(spec.write_sent, (cause.token,))])
        return _assemble_step(self._resource(before), given, calls, self._resource(after), frozenset(), [])

    # ---- candidates

    def view_step(self, who: str, before: Candidate, cause: Event | Written | Answer, after: Candidate) -> Step:
        """Return a candidate's step, with consistent names for the versions and requests before and after it."""
        view = self._named(before)
        heard = None
        if isinstance(cause, Answer) and after.answer is None:
            heard = ReceivedResponse(cause, cause.resource_version)
        elif isinstance(cause, Event) and cause.name == RESPONSE.name:
            assert before.answer is not None
            heard = ReceivedResponse(before.answer, view.answered)
        return Step(who, view, cause, heard, self._keep_names(view, cause, heard, self._named(after)))

    def _keep_names(
        self, before: CandidateView, cause: Event | Written | Answer, heard: ReceivedResponse | None, after: CandidateView
    ) -> CandidateView:
        """Return the state after a step in the names of the state before, undoing the model's normalization of versions."""
        # The model merges OTHER_STALE into STALE as soon as the response is handled.
        settled = heard is not None and self.relative and heard.version == versions.OTHER_STALE
        names: dict[int | None, int] = {versions.STALE: versions.OTHER_STALE} if settled else {}
        observed = names.get(after.observed, after.observed)
        answered = after.answered
        in_flight = after.in_flight
        if isinstance(cause, Written):
            observed = before.observed
            answered = before.answered
            in_flight = before.in_flight
        elif heard is not None or in_flight != before.in_flight or _abandons_request(cause):
            in_flight = tuple(request._replace(over=names.get(request.over, request.over), new=True) for request in in_flight)
        late = after.late
        if late and before.in_flight:
            abandoned = {request._replace(late=True): request for request in before.in_flight}
            late = frozenset(request if request in before.late else abandoned.get(request, request) for request in late)
        renamed = CandidateView(after.state, observed, answered, in_flight, late)
        return after if renamed[1:] == after[1:] else renamed

    def _map_candidate_step(self, step: Step, sends: Iterable[Message]) -> Abstract:
        before = step.before
        after = step.after
        arrived = (
            derive_response_facts(step.cause, step.cause.resource_version, before.in_flight)
            if isinstance(step.cause, Answer)
            else ()
        )
        candidate = self._candidates[step.who]
        return _assemble_step(
            self._alike(map_candidate(step.who, self.options[step.who], before, after.new)) if after.new else candidate(before),
            self._remembered(before).union(arrived),
            [(name, {"n": step.who} | arguments) for name, arguments in self._derive_actions(step)],
            candidate(after),
            self._remembered(after).union(*(derive_call_facts(message.body, before) for message in sends)),
            [*before.requests, *(request for request in after.requests if request not in before.requests)],
        )

    def _derive_actions(self, step: Step) -> Iterator[Proposal]:
        """Yield the specification's actions that a candidate's step should correspond to, in order."""
        before = step.before
        after = step.after
        event = step.event
        if event == SIGNALS[Signal.START].name:
            yield "elector_start", {}
        if event == PAUSE.name:
            yield "process_pause", {}
        if event in (TICK.name, SKIP.name):
            yield "time_passes", {"p": self._choose_passage(step)}
        if event == WRITE.name:
            yield "work_write", {}
        if step.heard is not None and _has_observed(step, step.heard):
            yield "lease_get", {"v": step.heard.version}
        for request in before.in_flight:
            if after.guarded and not before.guarded:
                action = "elector_recovered" if before.phase is Phase.RECOVER else "elector_acquired"
                yield action, {"r": request, "w": after.observed}
            elif before.phase is Phase.RENEW and after.phase is Phase.RENEW_WAIT:
                same_token = before.elector.fencing_token == after.elector.fencing_token
                yield "elector_renewed" if same_token else "elector_retaken", {"r": request, "w": after.observed}
        if before.phase in (Phase.RENEW, Phase.RENEW_RETRY) and after.phase is Phase.RELEASE and after.guarded:
            yield "elector_lose", {}
        if before.guarded and not after.guarded:
            yield "elector_stop", {}
        if works(before.elector) and not works(after.elector):
            yield "elector_work_returned", {}
        if before.phase is Phase.RENEW_WAIT and after.phase is Phase.RENEW:
            yield "elector_retry", {}
        for request in after.new:
            yield "elector_release" if request.releases else "elector_try", {"r": request}

    def _choose_passage(self, step: Step) -> Passage:
        """Return any passage of time in which this candidate's clock behaves as in the step."""
        assert isinstance(step.cause, Event)
        clock = classify_clock(step.before.state, step.cause)
        component = IDENTITIES.index(step.who)
        passages: Sequence[Passage] = self.world.universes[spec.Passage]
        return next(passage for passage in passages if passage[component] is clock)

    # ---- the Lease, and the resource

    def _map_lease_step(self, before: Lease, request: Request, after: Lease, sends: Iterable[Any]) -> Abstract:
        """Translate a step in which the Lease accepts a write, or only responds."""
        bodies = list(sends)
        version = before.stored.resource_version
        new_version = after.stored.resource_version
        if any(isinstance(body, Written) for body in bodies):
            new_version = NEXT
        requests = [] if request.verb is Verb.GET else [Sent(request, get_overwritten_version(request))]
        names = {versions.CURRENT: new_version} if self.relative else {}
        response_facts = [
            derive_response_facts(body, names.get(body.resource_version, body.resource_version), requests)
            for body in bodies
            if isinstance(body, Answer)
        ]
        return _assemble_step(
            self.map_lease(version, *requests),
            frozenset([*derive_record_facts(version, before.stored.record), *((spec.sent, (write,)) for write in requests)]),
            [
                ("lease_release" if write.releases else "lease_update", {"r": write, "w": new_version})
                for write in requests
                if new_version != version
            ],
            self.map_lease(new_version),
            frozenset([*derive_record_facts(new_version, after.stored.record), *chain.from_iterable(response_facts)]),
            requests,
        )

    def map_lease(self, version: int, *requests: Sent) -> Known:
        """Map the Lease's version, and whether each of the requests is a release."""
        known = Known()
        known.assign(spec.lease_version, (), version)
        for request in requests:
            known.set(spec.empties, (request,), request.releases)
        return self._alike(known)


def map_candidate(who: str, options: Options, view: CandidateView, new: tuple[Sent, ...] = ()) -> Known:
    """Return what a candidate's state determines in the specification. The `new` requests are known not to be sent yet."""
    known = Known()
    elector = view.elector
    leading = LEADING[elector.phase] if view.guarded else None
    for phase in dict.fromkeys(LEADING.values()):
        known.set(phase, (who,), phase is leading)
    if leading is not None and (time := _read_timer(elector, options)) is not None:
        known.assign(spec.timer, (who,), time)
    known.set(spec.working, (who,), works(elector))  # work behind a closed gate has no effect
    if view.state.paused:
        known.set(spec.was_paused, (who,), True)
    if elector.fencing_token != NO_VERSION:
        known.assign(spec.fencing_token, (who,), elector.fencing_token)
    if elector.phase not in NOT_RUNNING:
        known.assign(spec.lag, (who,), compute_lag(view.state.credit, options))
    if _has_consistent_record(elector):
        _map_observed(known, who, view)
    _map_requests(known, who, view, new)
    return known


def _map_observed(known: Known, who: str, view: CandidateView) -> None:
    record = view.elector.observed_record
    known.assign(spec.observed_version, (who,), view.observed)
    if view.elector.observed_age < record.lease_duration:
        known.assign(spec.observed_age, (who,), view.elector.observed_age)
    elif record.holder_identity != NO_IDENTITY:
        known.set(spec.expired, (who,), True)


def _map_requests(known: Known, who: str, view: CandidateView, new: tuple[Sent, ...]) -> None:
    for request in view.in_flight:
        if not request.releases:
            known.set(spec.awaited, (who, request), True)
    for request in (*view.requests, *new):
        known.set(spec.empties, (request,), request.releases)
    for request in new:
        known.set(spec.sent, (request,), False)


def map_resource(state: Resource) -> Known:
    """Return the facts known of the resource: its highest token."""
    known = Known()
    known.assign(spec.highest_token, (), state.fence.highest_token)
    return known


Proposal = tuple[str, dict[str, Any]]
"""An action of the specification that a step should correspond to: its name and its arguments."""


def _assemble_step(
    before: Known, given: Facts, calls: Iterable[Proposal], after: Known, claims: Facts, requests: Iterable[Sent]
) -> Abstract:
    """Assemble a translated step, with the requests as elements and their contents as function values."""
    elements = list(requests)
    named_calls = tuple([Call(name, tuple(arguments.items())) for name, arguments in calls])
    if not elements:
        return Abstract(before, given, named_calls, after, claims)
    contents: Values = {
        spec.sender: {(element,): element.request.identity for element in elements},
        spec.over: {(element,): element.over for element in elements if element.over is not None},
    }
    return Abstract(before, given, named_calls, after, claims, {spec.Request: elements}, contents)


def stabilize_names(step: Abstract) -> Abstract:
    """Return the step with requests named only by their contents, so that the names are stable across steps.

    That suffices if versions are absolute, and no request is sent twice.
    """
    return Abstract(
        _stabilize_known(step.before),
        frozenset((relation, _stabilize_elements(at)) for relation, at in step.given),
        tuple(
            Call(name, tuple(zip(dict(arguments), _stabilize_elements(dict(arguments).values()), strict=True)))
            for name, arguments in step.calls
        ),
        _stabilize_known(step.after),
        frozenset((relation, _stabilize_elements(at)) for relation, at in step.claims),
        {sort: list(dict.fromkeys(_stabilize_elements(elements))) for sort, elements in step.elements.items()},
        {function: {_stabilize_elements(at): value for at, value in values.items()} for function, values in step.values.items()},
    )


def _stabilize_known(known: Known) -> Known:
    return Known(
        {relation: set(map(_stabilize_elements, tuples)) for relation, tuples in known.true.items()},
        {relation: set(map(_stabilize_elements, prefixes)) for relation, prefixes in known.closed.items()},
        known.values,
    )


def _stabilize_elements(elements: Iterable[Any]) -> tuple[Any, ...]:
    return tuple(Sent(element.request, element.over) if isinstance(element, Sent) else element for element in elements)


def view_candidate(state: Candidate) -> CandidateView:
    """Return the view of a state in which versions and requests have the names that the state itself uses."""
    request = state.elector.request
    return CandidateView(
        state,
        state.elector.resource_version,
        NO_VERSION if state.answer is None else state.answer.resource_version,
        () if request is None or request.verb is Verb.GET else (Sent(request, get_overwritten_version(request)),),
        frozenset(Sent(abandoned, get_overwritten_version(abandoned), late=True) for abandoned in state.late),
    )


def get_overwritten_version(request: Request) -> int | None:
    """Return the version that a request overwrites: NO_VERSION for a creation, and None for an unconditional update."""
    return request.resource_version or (NO_VERSION if request.verb is Verb.CREATE else None)


def _abandons_request(cause: Event | Written | Answer) -> bool:
    """Return whether the event abandons the awaited request. One in flight afterwards is new, even if it looks the same."""
    return isinstance(cause, Event) and cause.name in (Signal.DEADLINE_EXCEEDED.value, Signal.REQUEST_FAILED.value)


def _read_timer(elector: ElectorState, options: Options) -> int | None:
    """Return the reading of a leader's timer, or None if it is due, since the state does not say for how long."""
    if elector.phase is Phase.RENEW_WAIT:
        return elector.waited if elector.waited < options.retry_period else None
    return options.renew_deadline - elector.deadline_left if elector.deadline_left else None


def _has_consistent_record(elector: ElectorState) -> bool:
    """Return whether the remembered version and record belong together. A release keeps the version it reads, not the record."""
    return elector.phase not in (*NOT_RUNNING, Phase.RELEASE)


def _has_observed(step: Step, heard: ReceivedResponse) -> bool:
    """Return whether the step handles a read that updates the observed record. That of a known version does not."""
    before = step.before
    after = step.after
    request = step.before.elector.request
    if request is None or request.verb is not Verb.GET or heard.answer.outcome is not Outcome.OK:
        return False
    return heard.version != before.observed or after.elector.observed_age != before.elector.observed_age


# ---- what states and messages stand for


def derive_record_facts(version: int, record: LeaderElectionRecord | None) -> Iterator[Fact]:
    """Return the facts in the record of a version."""
    if record is not None and record.holder_identity == NO_IDENTITY:
        yield spec.empty, (version,)
    elif record is not None:
        yield spec.holder, (version, record.holder_identity)


def derive_response_facts(response: Answer, version: int, requests: Iterable[Sent]) -> Iterator[Fact]:
    """Yield the facts in a response. A successful response to a write implies that this write has created the version."""
    if response.outcome is Outcome.OK:
        yield from derive_record_facts(version, response.record)
        for request in requests:
            yield spec.accepted, (request, version)


def derive_knowledge(view: CandidateView) -> Iterator[Fact]:
    """Yield the facts that a candidate relies on: its observed record, its sent requests, and the response in flight."""
    if _has_consistent_record(view.elector) and view.observed != NO_VERSION:
        yield from derive_record_facts(view.observed, view.elector.observed_record)
    for request in view.requests:
        yield spec.sent, (request,)
    if view.state.answer is not None:
        yield from derive_response_facts(view.state.answer, view.answered, view.in_flight)


def derive_call_facts(call: Any, caller: CandidateView) -> Iterator[Fact]:
    """Yield the facts that a candidate's call to the Lease or the resource claims."""
    if isinstance(call, Write):
        yield spec.write_sent, (call.token,)
    elif call.awaited:
        for request in caller.in_flight:
            yield spec.sent, (request,)
    else:
        yield spec.sent, (Sent(call.request, get_overwritten_version(call.request), late=True),)


ELECTION = RefinementMap(BY_CANDIDATE, list_unsupported, read)
