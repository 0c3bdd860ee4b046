"""The refinement mapping from the system `coordinated-election` to models/coordinated_election.py. Times stay in ticks."""

from collections.abc import Iterable, Iterator
from fractions import Fraction
from functools import cache
from typing import Any, cast

from kubeproof.conformance.explore.system import Event, Model, Step, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.refinement.once import ContentInterner
from kubeproof.conformance.systems.coordinated_election.state import IDLE, Candidate, State
from kubeproof.conformance.systems.coordinated_election.steps import BUDGET, CURRENT, Election
from kubeproof.impl.election.record import EMPTY_RECORD
from kubeproof.impl.election.state import Phase
from kubeproof.models import coordinated_election as spec

BOOT = Event("boot")
"""The step from the initial state of the specification to that of a search."""
EMPTY = State(EMPTY_RECORD, (), IDLE)


class _Mapping:
    """Translates states and steps. An element of the sort Candidate is its position in the order that the KEP prescribes."""

    def __init__(self, election: Election, states: Iterable[State]) -> None:
        self._election = election
        keys = sorted({_rank(candidate) for state in states for candidate in state.candidates})
        self._elements = {key: position for position, key in enumerate(keys)}
        self.translate_state = cache(ContentInterner[Known]().memoize(self._translate_state))

    def make_world(self) -> World:
        options = self._election.options
        constants = {
            spec.lease_duration.symbol: options.lease_duration,
            spec.grant_duration.symbol: self._election.coordinator.grant_duration,
            spec.work_time.symbol: options.retry_period + options.renew_deadline,
            spec.offset_max.symbol: 0,
        }
        return World(
            {spec.Candidate: [*self._elements.values()]},
            {spec.regrants: {()} if self._election.coordinator.regrant else set()},
            {symbol: {(): Fraction(value)} for symbol, value in constants.items()},
        )

    def translate_step(self, transition: Transition) -> Abstract:
        before, event, after = cast(State, transition[1]), cast(Event, transition[2]), cast(State, transition[3].state)
        old = self.translate_state(before)
        new = self.translate_state(after)
        calls = [_call("start", n=n) for (n,) in sorted(new.true[spec.registered] - old.true[spec.registered])]
        calls += self._list_writes(before, event, after)
        for relation, action in ((spec.observed, "read"), (spec.stale, "time_out"), (spec.silent, "miss_ping")):
            calls += [_call(action, n=n) for (n,) in new.true[relation] - old.true[relation]]
        calls += [_call("acknowledge", n=n) for (n,) in old.true[spec.silent] - new.true[spec.silent]]
        return Abstract(old, frozenset(), tuple(calls), new, frozenset())

    def _list_writes(self, before: State, event: Event, after: State) -> Iterator[Call]:
        """Yield the actions that change the Lease, or who is leader."""
        elements = {candidate.name: self._elements[_rank(candidate)] for candidate in after.candidates}
        lease = after.lease
        if event.name == "tick":
            yield _call("time_passes", d=Fraction(1))
        elif event.argument is None and lease != before.lease:
            yield _call(
                "prefer" if lease.preferred_holder else "grant", n=elements[lease.preferred_holder or lease.holder_identity]
            )
        if event == BOOT:
            yield _call("renew", n=elements[lease.holder_identity], offset=Fraction(0))
        for number, (old, new) in enumerate(zip(before.candidates, after.candidates, strict=False)):
            if event == Event("attempt", number) and new.elector.phase is Phase.RENEW_WAIT:
                yield _call("renew", n=elements[new.name], offset=Fraction(-new.clock))
            if event == Event("lose_response", number, BUDGET):
                yield _call("renew_unanswered", n=elements[new.name], offset=Fraction(-new.clock))
            if old.is_running and not new.is_running:
                yield _call("stop", n=elements[new.name])
                if lease != before.lease:
                    yield _call("release", n=elements[new.name])

    def _translate_state(self, state: State) -> Known:
        lease = state.lease
        waited = -self._election.coordinator.election_duration
        known = Known()
        for relation, holds in {
            spec.holder: lambda each: each.name == lease.holder_identity,
            spec.preferred: lambda each: each.name == lease.preferred_holder,
            spec.registered: lambda _: True,
            spec.silent: lambda each: each.candidacy.is_pinged and each.candidacy.ping_time <= waited,
            spec.running: lambda each: each.is_running,
            spec.leads: lambda each: each.elector.guarded,
            spec.observed: lambda each: each.elector.observed_version == CURRENT,
            spec.stale: lambda each: each.elector.observed_age >= lease.lease_duration,
        }.items():
            known.close(relation, (), *[self._elements[_rank(each)] for each in filter(holds, state.candidates)])
        remaining = lease.lease_duration + (lease.renew_time or 0) if lease.holder_identity else 0
        known.assign(spec.remaining, (), Fraction(remaining))
        left = {_rank(candidate): self._count_work_left(candidate) for candidate in state.candidates}
        for key, element in self._elements.items():
            known.assign(spec.work_left, (element,), Fraction(left.get(key, 0)))
        return known

    def _count_work_left(self, candidate: Candidate) -> int:
        options = self._election.options
        elector = candidate.elector
        if elector.phase is Phase.RENEW_WAIT:
            return options.retry_period - elector.waited + options.renew_deadline
        return elector.deadline_left


def _rank(candidate: Candidate) -> tuple[tuple[int, ...], tuple[int, ...], int]:
    candidacy = candidate.candidacy
    return candidacy.emulation_version, candidacy.binary_version, candidacy.creation_time


def _call(action: str, **arguments: Any) -> Call:
    return Call(action, tuple(arguments.items()))


def _list_uncovered(model: Model) -> list[str]:
    if not isinstance(model.system, Election):
        return [OtherSystems.than("coordinated-election")]
    # A skew violates a hypothesis. A search of it alone names the guard; any other search would fail for that known reason.
    return ["a clock that is behind (the fault skew) among other faults"] if {"skew"} < {*model.system.faults} else []


def _read(model: Model, taken: Iterable[Transition]) -> Reading:
    election = cast(Election, model.system)
    steps = [*taken]
    (first,) = election.initial()
    mapping = _Mapping(election, [first, *[cast(State, step.state) for *_, step in steps]])
    initial = First(mapping.translate_state(EMPTY), frozenset())
    return Reading(mapping.make_world(), [initial], steps, mapping.translate_step, prepared=[(0, EMPTY, BOOT, Step(first))])


COORDINATED_ELECTION = RefinementMap(
    spec.coordinated_election,
    _list_uncovered,
    _read,
    lacks_for_goals=lambda model: [] if cast(Election, model.system).coordinator.regrant else ["fixes=regrant"],
)
