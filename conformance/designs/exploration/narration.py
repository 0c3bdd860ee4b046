"""Words the steps of a path: what causes each, what the controller writes, and where a fault strikes."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any

from kubeproof.conformance.designs.exploration.cluster import Fault, FaultKind, Log
from kubeproof.conformance.designs.exploration.server import Exchange
from kubeproof.conformance.designs.exploration.system import START, Cause, DesignedSystem, Move, State
from kubeproof.conformance.designs.exploration.users import UserStep
from kubeproof.conformance.explore.system import Action, Event, Narrated
from kubeproof.conformance.systems.kubernetes.objects.sentences import (
    Clause,
    compose_sentence,
    describe_object_change,
    describe_write_request,
)

COLLECTOR = "the garbage collector"


def narrate(system: DesignedSystem, path: Sequence[tuple[Any, Action]]) -> list[Narrated]:
    """Word each step of a path."""
    narrated = []
    for (state,), action in path:
        event = action.taken[0].cause
        assert isinstance(event, Event)
        narrated.append(_narrate_move(system.actor, state, system.find_move(state, event)))
    return narrated


def describe(state: State) -> str:
    """Return the time of a state, and the faults that last in it."""
    world = state.world
    parts = [f"at {world.now - START:.0f} s", *[f"the watch of {folder} lags" for folder in sorted(world.lagging)]]
    if world.held:
        parts.append("a write of the former leader is held up" if world.is_replaced else "a write of the leader is held up")
    if world.leader is None and (world.held is None or world.is_replaced):
        parts.append("no leader runs")
    return ", ".join(parts)


def _narrate_move(controller: str, state: State, move: Move) -> Narrated:
    if move.reaction is None:
        return Narrated(move.name, f"a further step is beyond the bound `{move.beyond}`")
    log = move.reaction.log
    parts: list[str] = []
    if move.name is Cause.ARRIVAL and state.world.is_replaced:
        former = log[: log.index(None)] if None in log else log
        log = log[len(former) :]
        parts += _tell_log(f"the former leader of {controller}", former)
    parts += _tell_log(controller, log)
    if move.after.unrest:
        parts = [*parts[:3], f"{controller} never becomes idle: {move.after.unrest}"]
    actor, opening = _tell_cause(controller, state, move)
    sentence = "; ".join(filter(None, (opening, *parts)))
    faults = [each for each in move.reaction.log if isinstance(each, Fault)]
    headline = "; ".join(filter(None, (opening, *[_tell_fault(controller, each) for each in faults])))
    return Narrated(actor, sentence, headline=headline, fault=", ".join(each.kind for each in faults))


def _tell_cause(controller: str, state: State, move: Move) -> tuple[str, str]:
    """Return the actor of a step, and how it starts."""
    subject = move.subject
    if isinstance(subject, UserStep):
        return "user", subject.sentence
    if isinstance(subject, list):
        return COLLECTOR, compose_sentence(COLLECTOR, _list_clauses(subject))
    openings = {
        Cause.START: f"a new leader of {controller} starts" if state.used.faults else f"{controller} starts",
        Cause.WAIT: f"{move.after.world.now - state.world.now:.0f} s pass",
        Cause.CRASH: "",
        Cause.ARRIVAL: "the held write arrives",
        Cause.CATCH_UP: f"the watch of {subject} catches up",
        Cause.DELIVERY: f"the watch of {subject} delivers only its oldest event",
        Cause.EXPIRY: "",
    }
    return controller, openings[move.name]


def _tell_log(controller: str, log: Log) -> Iterator[str]:
    for is_fault, group in groupby(filter(None, log), lambda each: isinstance(each, Fault)):
        entries = [*group]
        if is_fault:
            yield from (_tell_fault(controller, each) for each in entries if isinstance(each, Fault))
        elif clauses := _list_clauses(each for each in entries if isinstance(each, Exchange)):
            yield compose_sentence(controller, clauses)


def _tell_fault(controller: str, fault: Fault) -> str:
    if fault.kind is FaultKind.LAG:
        return f"the watch of {fault.folder} lags from here on"
    if fault.kind is FaultKind.EXPIRY:
        return f"the watch of {fault.folder} expires, and its informer lists again"
    if fault.write is None:
        return f"{controller} crashes"
    clause = describe_write_request(fault.write.request)
    assert clause is not None
    outcome = "that request is held up" if fault.kind is FaultKind.HOLD else "that request fails with status 500"
    return f"{controller} asks to {clause.verb} {' '.join(filter(None, (*clause.object, clause.detail)))}, but {outcome}"


def _list_clauses(exchanges: Iterable[Exchange]) -> list[Clause]:
    """Describe the writes that have an effect, and those that the API server rejects."""
    clauses: list[Clause] = []
    for exchange in exchanges:
        if exchange.response.code >= 400:
            clause = describe_write_request(exchange.request, exchange.response)
        elif changes := [each for each in exchange.changes if each.before or each.new.value]:
            # A request may write one object twice, as a forced deletion does, or write others with it, as admission does.
            last = [each for each in changes if each.new.key == changes[-1].new.key]
            is_collective = len(last) < len(changes) and exchange.request.method == "DELETE"
            before = last[0].before
            clause = (
                describe_write_request(exchange.request) if is_collective else describe_object_change(before, last[-1].new.value)
            )
        else:
            clause = None
        if clause and clause not in clauses[-1:]:
            clauses.append(clause)
    return clauses
