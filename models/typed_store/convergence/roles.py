"""What can be read off the declarations: which decisions go on in the calm, what makes them run, and what they can affect."""

from collections.abc import Sequence

from kubeproof.models.logic.formulas import Formula
from kubeproof.models.typed_store.decisions import (
    Actor,
    Decision,
    Ending,
    Guard,
    Miss,
    Operation,
    Precondition,
    Read,
    Verb,
    Watch,
    Write,
)
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.scopes import is_never_collected, may_stay_uncollected
from kubeproof.models.typed_store.terms import FLAG, Attribute, Exists, ValueType, Variable, Version, walk


def list_active(outline: Outline) -> list[Decision]:
    """Return the decisions that can be taken in the calm."""
    return [each for each in outline.decisions if each.actor in (Actor.CONTROLLER, Actor.COLLECTOR, Actor.KUBELET)]


def list_persistent(outline: Outline) -> list[Decision]:
    """Return those that a fault cannot prevent permanently."""
    return [each for each in list_active(outline) if Ending.ERROR not in each.no_retry_after and not list_removals(each)]


def list_removals(decision: Decision) -> list[Kind]:
    """Return the kinds of which a decision needs the event of a removal. The garbage collector looks an owner up instead."""
    if decision.actor is not Actor.CONTROLLER:
        return []
    return [each.version.kind for each in decision.operations if isinstance(each, Read) and each.is_removed]


def needs_event(decision: Decision) -> bool:
    """Whether a decision is taken only after something has made the controller run."""
    return decision.actor is Actor.CONTROLLER and not decision.polls


def requeues(decision: Decision) -> bool:
    """Whether the controller may run again after a decision, even if no watch reports its writes."""
    return needs_event(decision) and Ending.SUCCESS not in decision.no_retry_after


def may_requeue(decision: Decision) -> bool:
    """Whether a decision requeues or polls. A design does not say if the controller's own timer polls, or another party."""
    return requeues(decision) or decision.polls


def find_subject(decision: Decision) -> Version | None:
    """Return the object that `Reconcile` gets, which is the first that a decision reads."""
    return next((each.version for each in next(decision.list_steps()).earlier if isinstance(each, Read)), None)


def is_watched_by_default(outline: Outline, kind: Kind) -> bool:
    """Whether a controller usually watches a kind. To forget one that it only refers to is a common bug."""
    own = [each for each in outline.decisions if each.actor is Actor.CONTROLLER]
    subjects = [subject.kind for subject in map(find_subject, own) if subject]
    written = [write.kind for each in own for write in list_writes(each.operations)]
    return not kind.is_external and (kind in subjects or kind.owner in subjects or kind in written)


def find_enqueued(outline: Outline, watch: Watch) -> Kind | None:
    """Return the kind whose objects a watch enqueues. Without a handler, it is `For` of a reconciled kind, or else `Owns`."""
    if watch.handler is not None:
        return watch.handler.target.kind
    own = [
        each
        for each in outline.decisions
        if needs_event(each) and each.reconciler == watch.reconciler and not list_removals(each)
    ]
    if any(subject.kind is watch.kind for subject in map(find_subject, own) if subject):
        return watch.kind
    # Owns takes the namespace from the dependent, so for a cluster-scoped one it enqueues no namespaced owner.
    return None if is_never_collected(watch.kind) or may_stay_uncollected(watch.kind) else watch.kind.owner


def list_writes(operations: Sequence[Operation]) -> list[Write]:
    """Return the requests among some operations."""
    return [each for each in operations if isinstance(each, Write)]


def list_stored_kinds(operations: Sequence[Operation]) -> list[Kind]:
    """Return the kinds of the objects that must be stored for some operations to succeed."""
    read = [each.version.kind for each in operations if isinstance(each, Read) and not each.is_removed]
    return [*read, *(each.kind for each in list_writes(operations) if each.verb is not Verb.CREATE)]


def list_conditions(operations: Sequence[Operation]) -> list[Formula]:
    """Return the conditions of the reads and guards among some operations."""
    return [each.condition for each in operations if isinstance(each, Read | Miss | Guard)]


def find_contested(decision: Decision) -> Version | None:
    """Return the target of a decision's first write, if a conflict on it is not retried."""
    first = list_writes(decision.operations)[0]
    if Ending.CONFLICT in decision.no_retry_after and first.precondition is Precondition.RESOURCE_VERSION:
        return first.target
    return None


def is_finite(value_type: ValueType) -> bool:
    """Whether a type is that of flags, or an enumeration."""
    return value_type is FLAG or bool(value_type.choices)


def can_remove(write: Write) -> bool:
    """Whether an object may leave the store with a write."""
    changes_finalizer = write.verb is Verb.UPDATE and any(map(write.assigns, write.kind.finalizers))
    return write.verb is Verb.DELETE or changes_finalizer


def can_affect(decision: Decision, operations: Sequence[Operation]) -> bool:
    """Whether a decision writes anything that some operations depend on."""
    conditions = [part for each in list_conditions(operations) for part in walk(each)]
    kinds = {each.version.kind for each in (*operations, *conditions) if isinstance(each, Read | Miss | Exists)}
    fields = {part.field for part in conditions if isinstance(part, Attribute)}
    for write in list_writes(operations):
        keys = [each.key for each in write.assignments if each.key is not None]
        for value in (*write.identity.values(), *keys, *(each.value for each in write.assignments)):
            fields.update(part.field for part in walk(value) if isinstance(part, Attribute))
        fields.update(each.field for each in write.assignments)
        if write is not operations[-1] or not _finds_free_name(write, operations):
            kinds.add(write.kind)
    return any(
        write.verb is Verb.CREATE or can_remove(write) or any(map(write.assigns, fields))
        for write in list_writes(decision.operations)
        if write.kind in kinds
    )


def _finds_free_name(write: Write, operations: Sequence[Operation]) -> bool:
    """Whether a write is a creation that no other object can prevent, since any new name will do."""
    if write.generates_name:
        return True
    name = write.identity[write.kind.fields["name"]]
    if write.verb is not Verb.CREATE or not isinstance(name, Variable) or is_finite(name.type):
        return False
    is_tested = any(part is name for each in list_conditions(operations) for part in walk(each))
    return not is_tested and list_writes(operations) == [write]
