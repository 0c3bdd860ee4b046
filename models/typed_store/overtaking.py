"""The removals that kube-apiserver has besides those of the typed store, and which properties survive them.

The server checks an object's finalizers, and then deletes the key in a second request to etcd. That has only the preconditions
of a DELETE, and none of a patch (Store.Delete and deleteWithoutFinalizers in registry/generic/registry/store.go). If other writes
overtake it, it removes something else than it has checked, as in `remove_overtaken` of ../api.py.

No finalizer is safe from that, so as a step of the store it would be the counterexample of most designs, and hide the bugs that
their authors can fix. Instead, a proof is repeated with these steps. Only if that fails does it rest on `atomic_removals`.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from kubeproof.models.logic.formulas import FALSE, TRUE, Not, conjunction
from kubeproof.models.typed_store.decisions import (
    Actor,
    Assignment,
    Decision,
    Freshness,
    Guard,
    Miss,
    Operation,
    Precondition,
    Property,
    Read,
    Step,
    Verb,
    Write,
)
from kubeproof.models.typed_store.favours import add_rivals, select_proven
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.reconcile import Reconcile, record
from kubeproof.models.typed_store.terms import Attribute, Same, Version


def list_survivors(
    outline: Outline, proven: Sequence[Property], on_proof: Callable[[Query], None] = lambda _: None
) -> list[Property]:
    """Return those of the proven properties that can also be proven if removals are overtaken."""
    if not can_be_overtaken(outline):
        return [*proven]
    if not can_express_overtaking(outline):
        return []
    return select_proven(add_overtaken_removals(outline), proven, on_proof)


def can_be_overtaken(outline: Outline) -> bool:
    """Whether the design deletes objects of a kind that has finalizers."""
    return bool(_list_protected_kinds(outline))


def can_express_overtaking(outline: Outline) -> bool:
    """Whether each decision ends when it takes a finalizer. No step can continue with a response that was never stored."""
    releases = [step for kind in _list_protected_kinds(outline) for step in _list_releases(outline, kind)]
    return all(step.write is step.decision.operations[-1] for step in releases)


def add_overtaken_removals(outline: Outline) -> Outline:
    """Return a design with further decisions, in which the API server removes what it has not checked."""
    added: list[Decision] = []
    for kind in _list_protected_kinds(outline):
        added += _overtake_deletions(outline, kind)
        added += map(_overtake_release, _list_releases(outline, kind))
    return add_rivals(outline, added)


def _list_protected_kinds(outline: Outline) -> list[Kind]:
    """Without finalizers, an overtaken deletion is the same as one that arrives later."""
    return [kind for kind in outline.kinds if kind.declared_finalizers and not kind.is_external and outline.list_deleters(kind)]


def _list_releases(outline: Outline, kind: Kind) -> Iterator[Step]:
    """Yield the steps that may take a finalizer from an object."""
    for step in outline.list_writers(kind):
        values = [each.value for each in step.write.assignments if each.field.finalizer is not None]
        if step.write.verb is Verb.UPDATE and any(value is not TRUE for value in values):
            yield step


def _overtake_deletions(outline: Outline, kind: Kind) -> Iterator[Decision]:
    """A deletion has found no finalizer, and removes an object that has one.

    That is an ordinary deletion, after which the object at once loses its finalizers. A user may omit each precondition.
    """
    sent = {None if step.decision.actor is Actor.USER else step.write.precondition for step in outline.list_deleters(kind)}
    if sent == {Precondition.RESOURCE_VERSION}:
        return
    compared = kind.identity if None in sent else [kind.fields["uid"]]
    no_finalizers = dict.fromkeys((field.name for field in kind.finalizers), False)

    def remove(do: Reconcile) -> None:
        checked = do.get(kind, None, live=False, **no_finalizers)
        found = do.get(kind, deleting=True, **{field.name: getattr(checked, field.name) for field in compared})
        do.update(found, **no_finalizers)

    yield record(remove, Reconcile(Actor.SERVER, {kind.label: kind}, is_fenced=False), f"remove {kind.label}", kind.origin)


def _overtake_release(step: Step) -> Decision:
    """A write has taken the last finalizer from a terminating object, and removes whichever object has the name by then."""
    write = step.write
    kind = write.kind
    checks: list[Operation] = []
    if write.target is not None and write.precondition is Precondition.RESOURCE_VERSION:
        checked = write.target
    else:
        checked = Version("checked", kind)
        checks.append(_find_checked(write, checked))
    remaining = {field: Attribute(checked, field) for field in kind.finalizers}
    assigned = {each.field: each.value for each in write.assignments}
    deleting = kind.fields["deleting"]
    is_last = conjunction(Attribute(checked, deleting), *(Not(assigned.get(field, kept)) for field, kept in remaining.items()))
    assignments = (Assignment(deleting, None, TRUE), *(Assignment(field, None, FALSE) for field in kind.finalizers))
    removal = replace(write, verb=Verb.DELETE, assignments=assignments, target=None, precondition=None)
    operations = (*map(_delay, step.earlier), *checks, Guard(is_last, write.origin), removal)
    return replace(step.decision, actor=Actor.SERVER, operations=operations)


def _find_checked(write: Write, checked: Version) -> Read:
    conditions = [Same(Attribute(checked, field), value) for field, value in write.identity.items()]
    if write.target is not None and write.precondition is Precondition.UID:
        uid = write.kind.fields["uid"]
        conditions.append(Same(Attribute(checked, uid), Attribute(write.target, uid)))
    return Read(checked, conjunction(*conditions), Freshness.CACHED, is_removed=False, origin=write.origin)


def _delay(operation: Operation) -> Operation:
    """What was true when the server checked the write need not be so when it removes the object."""
    if isinstance(operation, Read | Miss) and operation.freshness is Freshness.ATOMIC:
        return replace(operation, freshness=Freshness.LIVE)
    return operation
