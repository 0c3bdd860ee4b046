"""Executes a decision with `@design.user` on the stored objects, and turns its writes into requests."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.designs.exploration import sending
from kubeproof.conformance.designs.exploration.comparisons import Slot
from kubeproof.conformance.designs.exploration.edits import put, rename
from kubeproof.conformance.designs.exploration.inventory import Inventory, format_name
from kubeproof.conformance.designs.exploration.phrases import describe_assignment, format_object
from kubeproof.conformance.designs.exploration.samples import identify
from kubeproof.conformance.designs.exploration.sending import Store
from kubeproof.conformance.designs.exploration.values import Value
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted, owners
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models.typed_store.concrete import Bindings, Stored, evaluate
from kubeproof.models.typed_store.decisions import Choose, Decision, Guard, Miss, Operation, Read, Verb, Write
from kubeproof.models.typed_store.terms import FLAG, Variable


class Progress(NamedTuple):
    """How far a user's decision has come."""

    bindings: Bindings
    objects: dict[Stored, Object]
    removed: Sequence[Stored]
    requests: tuple[Request, ...] = ()
    effects: tuple[str, ...] = ()
    """Its writes in words."""
    resource: str = ""
    """That of its latest write."""


class _Change(NamedTuple):
    """An object after one write, with the requests for that and its words."""

    new: Object
    requests: tuple[Request, ...]
    effect: str


class UserDecision:
    """A decision of users, whose objects and values come from an inventory."""

    def __init__(self, decision: Decision, inventory: Inventory) -> None:
        self.name = decision.name
        self._decision = decision
        self._inventory = inventory

    def take(self, progress: Progress, store: Store, position: int = 0) -> Iterator[tuple[Write, Progress]]:
        """Yield each write from a position on, once for each way in which the decision can come to it."""
        if position == len(self._decision.operations):
            return
        operation = self._decision.operations[position]
        for after in self._perform(operation, progress, store):
            if isinstance(operation, Write):
                yield operation, after
            yield from self.take(after, store, position + 1)

    def _perform(self, operation: Operation, progress: Progress, store: Store) -> Iterator[Progress]:
        bindings = progress.bindings
        match operation:
            case Read() | Miss():
                is_removed = isinstance(operation, Read) and operation.is_removed
                versions = progress.removed if is_removed else progress.objects
                options = [{**bindings, operation.version: each} for each in versions if each.kind is operation.version.kind]
                options = [each for each in options if evaluate(operation.condition, each)]
                if isinstance(operation, Miss):
                    options = [] if options else [{**bindings}]
                yield from (progress._replace(bindings=each) for each in options)
            case Guard():
                if evaluate(operation.condition, bindings):
                    yield progress
            case Choose():
                for value in self._list_options(operation):
                    yield progress._replace(bindings={**bindings, operation.variable: value})
            case Write():
                yield from self._write(operation, progress, store)

    def _list_options(self, choice: Choose) -> list[Value]:
        """Return the values of `do.any`: those of the fields into which it is written, or else of all fields of its type."""
        variable = choice.variable
        if variable.type is FLAG:
            return [True, False]
        slots = [slot for step in self._decision.list_steps() for slot in _find_slots(step.write, variable)]
        if not slots:
            slots = [(field, False) for field in self._inventory.list_fields(variable.type)]
        values: list[Value] = [
            each for field, is_key in slots for each in self._inventory.list_values(field, is_key=is_key) if each
        ]
        options: list[Value] = list(dict.fromkeys(values)) or [*variable.type.choices]
        return [*options, None] if choice.may_be_absent else options

    def _write(self, operation: Write, progress: Progress, store: Store) -> Iterator[Progress]:
        identity = {field.name: evaluate(value, progress.bindings) for field, value in operation.identity.items()}
        kind = operation.kind
        targets = [each for each in progress.objects if each.kind is kind and identity.items() <= each.values.items()]
        objects = progress.objects
        if operation.verb is Verb.CREATE:
            if None in identity.values() or (targets and not operation.generates_name):
                return
            changes = [*self._list_creations(operation, identity, progress.bindings, store)]
        elif targets and identify(objects[targets[0]]) not in self._inventory.fixed:
            changes = [self._change(operation, objects[targets[0]], progress.bindings, store)]
            objects = {version: value for version, value in objects.items() if version is not targets[0]}
        else:
            return
        for new, requests, effect in changes:
            version = self._inventory.read(new) or Stored(kind, identity)
            yield progress._replace(
                bindings={**progress.bindings, operation.new: version},
                objects=objects if version.is_removed else objects | {version: new},
                requests=progress.requests + requests,
                effects=(*progress.effects, effect),
                resource=sending.get_plural(new),
            )

    def _change(self, operation: Write, old: Object, bindings: Bindings, store: Store) -> _Change:
        if operation.verb is Verb.DELETE:
            requests = () if is_deleted(old) else sending.delete(old)
            return _Change(put(old, ("metadata", "deletionTimestamp"), "now"), requests, f"deletes {format_object(old)}")
        new, changes = self._assign_all(operation, old, bindings, store)
        return _Change(new, sending.update(old, new), f"sets {changes} in {format_object(old)}")

    def _list_creations(self, operation: Write, identity: dict[str, Any], bindings: Bindings, store: Store) -> Iterator[_Change]:
        """A new object is made from each sample that has its name, or else from the first one of its kind."""
        options = []
        for sample in self._inventory.list_samples(operation.kind):
            _, namespace, name = sample.key
            name = name if operation.generates_name else format_name(operation.kind, identity)
            options.append((sample, rename(sample.value, identity.get("namespace", namespace), name)))
        for sample, value in [each for each in options if each[0].key == identify(each[1])] or options[:1]:
            if identify(value) in store:
                continue
            bare = self._clear_others(operation, sending.resolve_references(value, store))
            new, changes = self._assign_all(operation, bare, bindings, store)
            effect = f"creates {format_object(new)}{self._inventory.tell_apart(sample)}"
            yield _Change(new, sending.create(new), f"{effect} with {changes}" if changes else effect)

    def _clear_others(self, operation: Write, value: Object) -> Object:
        """In a design, a new object has only the fields that its creator sets, whatever else its sample has."""
        version = self._inventory.read(value)
        kept = {*operation.identity, *(each.field for each in operation.assignments if each.key is None)}
        for field in operation.kind.fields.values():
            if field in kept or field.required or not (version and (held := version.values.get(field.name))):
                continue
            if field.name == "owner":
                value = _set_owner(value, held, None)
            elif field in self._inventory.fields:
                for key in held if field.key_type else [None]:
                    value = self._inventory.fields[field].assign(value, False if field.type is FLAG else None, key)
        return value

    def _assign_all(self, operation: Write, old: Object, bindings: Bindings, store: Store) -> tuple[Object, str]:
        """Return an object after the assignments of a write, and these in words."""
        new = old
        changes = []
        by_uid = {each["metadata"].get("uid"): each for each in store.values()}
        names = {uid: format_object(each) for uid, each in by_uid.items() if uid}
        for assignment in operation.assignments:
            field = assignment.field
            key = None if assignment.key is None else evaluate(assignment.key, bindings)
            value = evaluate(assignment.value, bindings)
            changes.append(describe_assignment(field, names.get(key, key), names.get(value, value)))
            version = self._inventory.read(new)  # The path of one field may be a part of another's.
            if version and version.get(field, key) == value:
                continue
            if field.name == "owner":
                new = _set_owner(new, version.get(field) if version else None, by_uid.get(value) if value else None)
            elif field in self._inventory.fields:
                new = self._inventory.fields[field].assign(new, value, key)
        return new, ", ".join(changes)


def _find_slots(operation: Write, variable: Variable) -> Iterator[Slot]:
    """Yield the places into which a write puts a variable."""
    yield from ((field, False) for field, value in operation.identity.items() if value is variable)
    for each in operation.assignments:
        if each.value is variable:
            yield each.field, False
        if each.key is variable:
            yield each.field, True


def _set_owner(value: Object, former_uid: str | None, owner: Object | None) -> Object:
    references = [each for each in owners(value) if each.get("uid") != former_uid]
    if owner:
        identity = {key: owner["metadata"][key] for key in ("name", "uid")}
        references.append({"apiVersion": owner["apiVersion"], "kind": owner["kind"], **identity, "controller": True})
    changed: Object = put(value, ("metadata", "ownerReferences"), references or None)
    return changed
