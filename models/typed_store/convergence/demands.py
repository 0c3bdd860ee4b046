"""Says what a program must do so that a decision is sure to be taken, if the design does not declare enough for that."""

from collections.abc import Iterator

from kubeproof.models.logic.formulas import TRUE, And, Formula, conjunction
from kubeproof.models.typed_store.convergence.prover import StoreProver
from kubeproof.models.typed_store.convergence.roles import find_subject, needs_event, requeues
from kubeproof.models.typed_store.convergence.wakeups import QueuedWakeups
from kubeproof.models.typed_store.decisions import Actor, Decision, Handler, Miss, Read, Step, Verb, Watch, Write
from kubeproof.models.typed_store.favours import (
    MAPPED_EVENTS,
    POLLED_RESOURCES,
    RECONCILED_AT_START,
    REQUEUED_WRITES,
    Favour,
    demand_valid_owner,
)
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.scopes import may_stay_uncollected
from kubeproof.models.typed_store.terms import Attribute, Same, Version, describe, find_variables


def needs_default(outline: Outline, prover: StoreProver, decision: Decision) -> bool:
    """Whether `list_demands` yields anything. That is cheaper to tell than what the program must do."""
    if not needs_event(decision):
        return any(list_demands(outline, prover, decision))
    wakeups = QueuedWakeups(outline, prover, outline.watches)
    return any(wakeups.list_missed(decision)) or wakeups.may_be_forgotten(decision)


def list_demands(outline: Outline, prover: StoreProver, decision: Decision) -> Iterator[Favour]:
    """Yield the defaults without which a decision may stay possible for ever. Each declaration that it offers is tested."""
    if decision.actor is Actor.COLLECTOR:
        yield from map(demand_valid_owner, filter(may_stay_uncollected, [next(decision.list_steps()).write.kind]))
    if not needs_event(decision):
        return
    wakeups = QueuedWakeups(outline, prover, outline.watches)
    unmapped: dict[Kind, list[Step]] = {}
    for step in (each for each in outline.steps if wakeups.may_miss(decision, each)):
        could_requeue = requeues(step.decision) and not step.decision.requeues
        if could_requeue and not wakeups.assume_requeue(step.decision).may_miss(decision, step):
            yield _demand_requeue(step.decision)
        else:
            unmapped.setdefault(step.write.kind, []).append(step)
    for kind, steps in unmapped.items():
        yield _demand_poll(decision, kind) if kind.is_external else _demand_handler(outline, prover, decision, steps)
    if wakeups.may_leave_work(decision):
        yield _demand_requeue(decision)
    if wakeups.may_be_forgotten(decision):
        yield _demand_start(decision)


def _demand_start(decision: Decision) -> Favour:
    subject = find_subject(decision)
    if subject is None:
        demand = f"the controller must try {decision.name} when it starts, although it may then have no object to reconcile"
        advice = "first read the object that Reconcile gets, or, if a timer takes it, declare @design.controller(polls=True)"
        return Favour(RECONCILED_AT_START, demand, advice, decision.origin)
    if subject.kind.is_external:
        return _demand_poll(decision, subject.kind)
    label = subject.kind.label
    demand = f"the controller must reconcile each {label} when it starts, since a restart loses the work of {decision.name}"
    advice = f"declare a watch that passes each creation: {_write_watch(decision, label)}"
    return Favour(RECONCILED_AT_START, demand, advice, decision.origin)


def _demand_requeue(decision: Decision) -> Favour:
    demand = f"after the write of {decision.name}, the code must go on or requeue, since no event announces the remaining work"
    return Favour(REQUEUED_WRITES, demand, "if it does, declare @design.controller(requeues=True)", decision.origin)


def _demand_poll(decision: Decision, kind: Kind) -> Favour:
    demand = f"the code must try {decision.name} on a timer, since a {kind.label} is outside the cluster and has no events"
    return Favour(POLLED_RESOURCES, demand, "if it does, declare @design.controller(polls=True)", decision.origin)


def _demand_handler(outline: Outline, prover: StoreProver, decision: Decision, steps: list[Step]) -> Favour:
    kind = steps[0].write.kind
    subject = find_subject(decision)
    if subject is None:
        demand = f"each event of a {kind.label} must make {decision.name} run"
        return Favour(MAPPED_EVENTS, demand, f"if it does, declare {_write_watch(decision, kind.label)}", decision.origin)
    if subject.kind.is_external:
        return _demand_poll(decision, subject.kind)
    if kind.owner is subject.kind and may_stay_uncollected(kind) and any(each.kind is kind for each in outline.watches):
        return demand_valid_owner(kind)
    arguments = [kind.label, f"enqueues={subject.kind.label}"]
    for version, condition in _list_links(decision, kind, subject):
        watch = Watch(version, TRUE, tuple(Verb), None, decision.origin, Handler(subject, condition), decision.reconciler)
        wakeups = QueuedWakeups(outline, prover, [*outline.watches, watch])
        if not any(wakeups.may_miss(decision, step) for step in steps):
            arguments.append(f"handler=lambda {version.name}, {subject.name}: {_write_link(condition)}")
            break
    demand = f"each event of a {kind.label} must enqueue each {subject.kind.label} for which {decision.name} depends on it"
    others = "" if outline.watches else "the program's other watches, and "
    advice = f"if a handler does that, declare {others}{_write_watch(decision, *arguments)}"
    return Favour(MAPPED_EVENTS, demand, advice, decision.origin)


def _list_links(decision: Decision, kind: Kind, subject: Version) -> Iterator[tuple[Version, Formula]]:
    """Yield the equations by which a decision gets from its subject to an object of a kind."""
    for each in decision.operations:
        parts: list[Formula] = []
        if isinstance(each, Read | Miss) and each.version.kind is kind:
            version = each.version
            parts += each.condition.parts if isinstance(each.condition, And) else [each.condition]
        elif isinstance(each, Write) and each.kind is kind:
            version = Version("changed", kind)
            parts += (Same(Attribute(version, field), value) for field, value in each.identity.items())
        if links := [part for part in parts if isinstance(part, Same) and find_variables(part) == {version, subject}]:
            yield version, conjunction(*links)


def _write_link(condition: Formula) -> str:
    if isinstance(condition, And):
        return " & ".join(f"({describe(part)})" for part in condition.parts)
    return describe(condition)


def _write_watch(decision: Decision, *arguments: str) -> str:
    reconciler = [f'reconciler="{decision.reconciler}"'] if decision.reconciler else []
    return f"design.watch({', '.join([*arguments, *reconciler])})"
