"""What a step demands of the operator's request itself. A lack is wrong even if no race has happened in the run."""

from collections.abc import Iterator, Set
from functools import partial

from kubeproof.conformance.designs.checker.assumptions import find_undeclared_propagation
from kubeproof.conformance.designs.checker.past import Past
from kubeproof.conformance.designs.checker.run import RealWrite, Truth, Unknown, compare, conjoin, disjoin
from kubeproof.conformance.designs.checker.search import Bindings, Condition, evaluate
from kubeproof.models.logic.formulas import FALSE, Formula, Not
from kubeproof.models.typed_store.decisions import Actor, Guard, Miss, Precondition, Read, Step, Verb, Write
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.terms import Attribute, Field, Literal, Variable, find_variables, walk

_LACKING = {
    Precondition.UID: "the request has no precondition on the UID, so it could hit a later object with the same name",
    Precondition.RESOURCE_VERSION: "the request has no resourceVersion, so it could hit an object that has changed meanwhile",
}
_IGNORED_UID = (
    "the API server ignores the UID in a patch of a custom resource's status; send the resourceVersion, or a JSON patch"
    " that tests the UID"
)
_DESELECTED = "the request takes the object out of the selector at once, whereas a deletion would wait for its finalizer"
_MISNAMED = "the owner reference has another name than the object with its UID, so the garbage collector deletes the dependent"


class Demands:
    """The demands of one step of a controller."""

    def __init__(self, step: Step, outline: Outline) -> None:
        self._step = step
        self._outline = outline
        writers = outline.list_writers(step.write.kind)
        self._own_writes = [each.write for each in writers if each.decision.actor is Actor.CONTROLLER]

    def list_conditions(self, write: RealWrite, past: Past) -> Iterator[Condition]:
        """Yield a condition for each demand that a request does not meet, or may not."""
        declared = self._step.write
        sent = write.request.precondition
        if declared.precondition and sent not in (declared.precondition, Precondition.RESOURCE_VERSION):
            truth: Truth = sent if isinstance(sent, Unknown) else False
            failure = _LACKING[declared.precondition]
            if declared.precondition is Precondition.UID and write.request.has_ignored_uid:
                failure = _IGNORED_UID
            yield Condition(lambda _past, _bindings: truth, frozenset(), failure, declared.origin)
        check = {Verb.CREATE: self._check_creation, Verb.UPDATE: self._check_update, Verb.DELETE: self._check_deletion}
        for failure in check[declared.verb](write):
            yield Condition.of(FALSE, failure, declared.origin)
        for field, keys in write.sent.items():
            if field.key_type and declared.assigns(field):
                yield self._require_assigned_keys(field, keys)
        if past.misnames_owner(write.new) and declared.assigns(declared.kind.fields["owner"]):
            yield Condition.of(FALSE, _MISNAMED, declared.origin)
        if declared.verb is Verb.DELETE and declared.old and write.request.verb in ("update", "patch"):
            for finalizer in declared.kind.declared_finalizers:
                yield Condition.of(Not(Attribute(declared.old, finalizer)), _DESELECTED, declared.origin)

    def _require_assigned_keys(self, field: Field, sent: Set[str] | None) -> Condition:
        """Return that a request sets no other entries of a map than the step does. `sent` is None if it replaces the map."""
        declared = self._step.write
        action = "replaces all" if sent is None else "also sets another entry"
        failure = f"the request {action} of {field.name}, and has no resourceVersion, so it could undo a change at another key"
        if sent is None:
            possible = [key for step in self._outline.steps for key in _list_keys(step.write, field)]
            if not all(isinstance(key, Literal) for key in possible):
                return Condition.of(FALSE, failure, declared.origin)
            sent = {evaluate(key, Past(), {}) for key in possible}
        assigned = _list_keys(declared, field)
        variables = frozenset(variable for key in assigned for variable in find_variables(key))
        return Condition(partial(_are_among, sent, assigned), variables, failure, declared.origin)

    def _check_creation(self, write: RealWrite) -> Iterator[str]:
        """An apply or a PUT also succeeds if the name is taken. Only Leases have AllowCreateOnUpdate and refuse such a PUT."""
        declared = self._step.write
        verb = write.request.verb
        overwrites = verb == "patch" or (verb == "update" and declared.kind.resource != "leases.coordination.k8s.io")
        if not overwrites or write.request.precondition is not None:
            return
        fields = [each.field for each in declared.assignments]
        patches = [each for each in self._own_writes if each.verb is Verb.UPDATE and each.precondition is None]
        if fields and not any(all(map(patch.assigns, fields)) for patch in patches):
            yield (
                f"the request is {'a patch' if verb == 'patch' else 'a PUT without a resourceVersion'}, which would also change"
                " an existing object, and no decision patches all these fields by name"
            )

    def _check_update(self, write: RealWrite) -> Iterator[str]:
        for field in write.sent:
            if not self._step.write.assigns(field):
                yield f"the request also sets {field.name}, and has no resourceVersion, so it could undo a change of that field"
        call = write.request.call
        could_create = call and call.is_apply and not call.subresource and write.request.precondition is None
        if could_create and not any(each.verb is Verb.CREATE for each in self._own_writes):
            yield "the request is a server-side apply, which would create the object again after its deletion; add its UID"

    def _check_deletion(self, write: RealWrite) -> Iterator[str]:
        if policy := find_undeclared_propagation(write, self._outline):
            yield f"the deletion has the propagation policy {policy}, and the proof assumes Background"
        call = write.request.call
        if call and call.verb == "deletecollection" and call.selects_all(write.new.kind) and self._selects_target():
            yield "the request deletes a whole collection, so it could also hit objects that the decision does not select"

    def _selects_target(self) -> bool:
        """Return whether the step writes only some of the objects in a namespace."""
        target = self._step.write.target
        if target is None:
            return not isinstance(self._step.write.identity[self._step.write.kind.fields["name"]], Variable)
        parts = (part for each in self._step.earlier if isinstance(each, Read | Miss | Guard) for part in walk(each.condition))
        fields = {part.field.name for part in parts if isinstance(part, Attribute) and part.version is target}
        return bool(fields - {"namespace", "deleting"})


def _list_keys(write: Write, field: Field) -> list[Formula]:
    return [each.key for each in write.assignments if each.field is field and each.key is not None]


def _are_among(keys: Set[str], assigned: list[Formula], past: Past, bindings: Bindings) -> Truth:
    return conjoin(disjoin(compare(key, evaluate(each, past, bindings)) for each in assigned) for key in keys)
