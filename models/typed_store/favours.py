"""The defaults with which a design's world is kinder than a cluster. A proof that needs one is conditional.

A search keeps these defaults, so that no counterexample rests on something that the design merely leaves unsaid. Each proof is
then repeated without them: here for properties, and in convergence/favours.py for goals. If that fails, a `Favour` says what the
program must do, and which line declares it. assumptions.py has the differences that no declaration can remove.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.typed_store.decisions import (
    Actor,
    Decision,
    Freshness,
    Miss,
    Operation,
    Origin,
    Precondition,
    Property,
    Read,
    Step,
)
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.induction import Prover
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.reconcile import Reconcile, record
from kubeproof.models.typed_store.scopes import may_be_misplaced
from kubeproof.models.typed_store.terms import Attribute, Field, walk
from kubeproof.models.typed_store.vacuity import list_idle_conditions, list_needed_kinds
from kubeproof.models.typed_store.verification import QUICK

REQUEUED_WRITES = Hypothesis(
    "requeued_writes", "after a write that no watch reports, the code goes on or requeues by itself", unmet=True
)
MAPPED_EVENTS = Hypothesis(
    "mapped_events", "an event enqueues each object that it affects, and not only the object itself or its owner", unmet=True
)
RECONCILED_AT_START = Hypothesis(
    "reconciled_at_start", "a controller that starts reconciles each object, whatever its predicates are", unmet=True
)
POLLED_RESOURCES = Hypothesis(
    "polled_resources", "the controller notices what others do to a resource outside the cluster", unmet=True
)
EXEMPT_COLLECTOR = Hypothesis(
    "exempt_collector", "the garbage collector's deletions do not count for a rule without `by=`", unmet=True
)
VALID_OWNERS = Hypothesis(
    "valid_owners", "an owner whose scope is in doubt is cluster-scoped, or in the namespace of its dependent", unmet=True
)
ATOMIC_ADMISSION = Hypothesis(
    "atomic_admission", "what a `@design.user` has read of other objects is still true when its write is applied", unmet=True
)
IMMUTABLE_FIELDS = Hypothesis(
    "immutable_fields", "users never change a field that a property reads, and that they only set in a creation", unmet=True
)
UNDELETED_OBJECTS = Hypothesis(
    "undeleted_objects", "users never delete an object that a goal needs, if its kind has no `users=`", unmet=True
)
UNSET_FIELDS = Hypothesis(
    "unset_fields", "a field or a text that a decision reads, and that nothing in the design sets, is never set", unmet=True
)


class Favour(NamedTuple):
    """One place at which a proof needs a default."""

    hypothesis: Hypothesis
    demand: str
    """What must be true of the program or the cluster."""
    advice: str
    """What to write in the design. It ends with the declaration, if there is one."""
    origin: Origin


def find_favours(
    outline: Outline, proven: Sequence[Property], on_proof: Callable[[Query], None] = lambda _: None
) -> dict[Property, list[Favour]]:
    """Return what each of the proven properties needs of the defaults about other clients and the garbage collector."""
    favours: dict[Property, list[Favour]] = {claim: [] for claim in proven}
    rivals = dict(list_rivals(outline))
    harsh = add_rivals(outline, [*rivals.values()])

    def list_failed(some: Sequence[Decision]) -> list[Property]:
        kept = select_proven(add_rivals(outline, some), proven, on_proof)
        return [claim for claim in proven if claim not in kept]

    favours |= blame_rivals(rivals, list_failed)
    survivors = [claim for claim in proven if not favours[claim]]
    for claim in proven:
        world, helpers = (harsh, survivors) if claim in survivors else (outline, proven)
        favours[claim] += _count_collector(world, claim, helpers, on_proof)
    return favours


def blame_rivals[Claim](
    rivals: Mapping[Favour, Decision], list_failed: Callable[[Sequence[Decision]], list[Claim]]
) -> dict[Claim, list[Favour]]:
    """Return the claims that fail with all rivals. Each has those with which it fails alone, or else all of them."""
    failed = list_failed([*rivals.values()]) if rivals else []
    alone = {favour: list_failed([rival]) for favour, rival in rivals.items()} if failed and len(rivals) > 1 else {}
    return {claim: [favour for favour in alone if claim in alone[favour]] or [*rivals] for claim in failed}


def select_proven(outline: Outline, claims: Sequence[Property], on_proof: Callable[[Query], None]) -> list[Property]:
    """Return those of some properties that are proven for a design."""
    return [claim for claim, proof in Prover(outline, on_proof).prove(claims, QUICK).items() if proof.is_complete]


def list_rivals(outline: Outline) -> Iterator[tuple[Favour, Decision]]:
    """Yield the decisions that a cluster may have besides those of a design, each with the default that omits it."""
    for kind in filter(may_be_misplaced, outline.kinds):
        yield demand_valid_owner(kind), _collect_early(kind)
    for decision in outline.decisions:
        if decision.actor is Actor.USER and (read := next(_list_side_reads(decision), None)):
            demand = (
                f"no {read.version.kind.label} may change between the check of {decision.name} and its write,"
                " which neither a client nor an admission webhook can ensure"
            )
            advice = "let a finalizer or a field of the written object decide instead"
            yield Favour(ATOMIC_ADMISSION, demand, advice, read.origin), _delay(decision)
    yield from _list_editors(outline)
    yield from _list_deleters(outline)


def _list_editors(outline: Outline) -> Iterator[tuple[Favour, Decision]]:
    claims = (*outline.properties, *outline.goals)
    reads = [part for claim in claims for part in walk(claim.condition) if isinstance(part, Attribute)]
    for field, kind in {read.field: read.version.kind for read in reads}.items():
        if field.users == ("create",) and field not in kind.immutable and not _is_changed_by_users(outline, field):
            demand = f"nobody may change {kind.label}.{field.name} after the creation, which the API server allows by default"
            advice = 'give the field users=["create", "update"], or immutable=True if a validation rule refuses that'
            yield Favour(IMMUTABLE_FIELDS, demand, advice, kind.origins[field]), _edit(kind, field)


def _is_changed_by_users(outline: Outline, field: Field) -> bool:
    return any(step.decision.actor is Actor.USER for step in outline.list_changers(field))


def _list_deleters(outline: Outline) -> Iterator[tuple[Favour, Decision]]:
    for kind in dict.fromkeys(kind for goal in outline.goals for kind in list_needed_kinds(goal)):
        is_described = kind.names_users or any(step.decision.actor is Actor.USER for step in outline.list_deleters(kind))
        if not is_described and not kind.is_external:
            demand = f"no user may delete a {kind.label}"
            advice = 'give the kind users=["delete"], or users=[] if nobody has the permission'
            yield Favour(UNDELETED_OBJECTS, demand, advice, kind.origin), _delete(kind)


def add_rivals(outline: Outline, rivals: Sequence[Decision]) -> Outline:
    """Return a design with further decisions."""
    return Outline(outline.kinds, [*outline.decisions, *rivals], outline.properties, outline.goals, outline.watches)


def demand_valid_owner(kind: Kind) -> Favour:
    """Return the favour that the garbage collector can find the owner of a kind."""
    assert kind.owner is not None
    undeclared = kind if kind.owner.is_namespaced else kind.owner
    demand = (
        f"{kind.owner.label} must be cluster-scoped, or each {kind.label} in the namespace of its owner, since the garbage"
        " collector deletes a dependent in another namespace at once, and a cluster-scoped one never"
    )
    advice = f"declare the scope of {undeclared.label}: namespaced=True or cluster_scoped=True"
    return Favour(VALID_OWNERS, demand, advice, undeclared.origin)


def list_unset_fields(outline: Outline) -> Iterator[Favour]:
    """Yield the favours that every proof of a design has, since it covers no run in which such a field is set."""
    for decision, origin, reason in list_idle_conditions(outline):
        demand = f"{reason}, so the proof covers no cluster in which something does, although {decision.name} depends on that"
        yield Favour(UNSET_FIELDS, demand, "give the field `users=`, correct the text, or remove this condition", origin)


def _count_collector(
    outline: Outline, claim: Property, helpers: Sequence[Property], on_proof: Callable[[Query], None]
) -> Iterator[Favour]:
    if claim.trigger is None or claim.trigger.names_actors:
        return
    trigger = replace(claim.trigger, actors=(Actor.COLLECTOR,))
    wider = replace(claim, trigger=trigger)
    if any(map(trigger.matches, outline.steps)):
        if not Prover(outline, on_proof).prove([wider], QUICK, helpers)[wider].is_complete:
            demand = f"the garbage collector also deletes a {trigger.kind.label}, and {claim.name} is not proven for that"
            advice = 'say whose deletions count: @design.on_delete(by=["controller", "collector"]), or by=["controller"]'
            yield Favour(EXEMPT_COLLECTOR, demand, advice, claim.origin)


def _collect_early(kind: Kind) -> Decision:
    def collect(do: Reconcile) -> None:
        do.delete(do.get(kind, lambda dependent: dependent.owner.is_set), precondition="uid")

    return _record(collect, Actor.COLLECTOR, "collect misplaced", kind)


def _edit(kind: Kind, field: Field) -> Decision:
    def update(do: Reconcile) -> None:
        do.update(do.get(kind), **{field.name: do.any(field.type, optional=not field.required)})

    return _record(update, Actor.USER, "update", kind)


def _delete(kind: Kind) -> Decision:
    def delete(do: Reconcile) -> None:
        do.delete(do.get(kind), precondition="resourceVersion")

    return _record(delete, Actor.USER, "delete", kind)


def _record(function: Callable[[Reconcile], None], actor: Actor, verb: str, kind: Kind) -> Decision:
    return record(function, Reconcile(actor, {kind.label: kind}, is_fenced=False), f"{verb} {kind.label}", kind.origin)


def _list_side_reads(decision: Decision) -> Iterator[Read | Miss]:
    """Yield the reads of which no precondition can ensure that they are still true at the next write."""
    for step in decision.list_steps():
        for each in step.recent:
            if isinstance(each, Read | Miss) and each.freshness is Freshness.ATOMIC and each.version is not step.write.target:
                yield each


def _delay(decision: Decision) -> Decision:
    """Return a user's decision as a real client takes it: only the object that it writes is sure to be unchanged."""

    def list_operations(step: Step) -> Iterator[Operation]:
        write = step.write
        for each in step.recent:
            if isinstance(each, Read | Miss) and each.freshness is Freshness.ATOMIC:
                yield replace(each, freshness=Freshness.LIVE)
                if each.version is write.target:
                    write = replace(write, precondition=Precondition.RESOURCE_VERSION)
            else:
                yield each
        yield write

    return replace(decision, operations=tuple(each for step in decision.list_steps() for each in list_operations(step)))
