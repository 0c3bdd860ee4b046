"""The `do` of a decision. It records the calls of the user's function, which runs once, with variables instead of objects."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from kubeproof.models.logic.actions import sentence_of
from kubeproof.models.logic.formulas import FALSE, TRUE, Formula, LanguageError
from kubeproof.models.logic.signatures import read_parameters
from kubeproof.models.typed_store.decisions import (
    Actor,
    Assignment,
    Choose,
    Decision,
    Freshness,
    Guard,
    Miss,
    Operation,
    Origin,
    Precondition,
    Read,
    Verb,
    Write,
    find_origin,
)
from kubeproof.models.typed_store.kinds import Condition, Kind, Named, read_type, select
from kubeproof.models.typed_store.terms import (
    FLAG,
    Attribute,
    Exists,
    Field,
    Literal,
    Object,
    Variable,
    Version,
    check_condition,
    convert,
    find_variables,
    get_version,
    walk,
)

INITIAL_PHASES = (
    ("pods", "Pending"),
    ("persistentvolumeclaims", "Pending"),
    ("persistentvolumes", "Pending"),
    ("namespaces", "Active"),
)
"""By resource, the phase that the API server gives a new object, whatever status its request has."""

NO_MEMORY = (
    "a controller in a Design remembers nothing between reconciles: keep this in a field of an object,"
    " or write the controller on `Environment`"
)


class Reconcile:
    """The `do` of a decision of a design. It collects the reads, guards and writes."""

    def __init__(self, actor: Actor, kinds: Mapping[str, Kind], *, is_fenced: bool) -> None:
        self._actor = actor
        self._kinds = kinds
        self._is_fenced = is_fenced
        self._operations: list[Operation] = []
        self._known: set[Version | Variable] = set()
        self._names: Counter[str] = Counter()

    def __getattr__(self, name: str) -> Any:
        calls = "get, missing, removed, any, require, create, update, patch and delete"
        raise LanguageError(f"`do` has no {name}, only {calls}; {NO_MEMORY}")

    def __setattr__(self, name: str, value: object) -> None:
        if not name.startswith("_"):
            raise LanguageError(f"do.{name}: {NO_MEMORY}")
        super().__setattr__(name, value)

    # ---- reads

    def get(self, kind: Kind, /, where: Condition | None = None, *, live: bool = False, **fields: object) -> Any:
        """Return any object with these fields for which `where` holds: from the cache, or `live` from the API server."""
        return self._read(kind, where, fields, self._choose_freshness(live=live), is_removed=False)

    def removed(self, kind: Kind, /, where: Condition | None = None, **fields: object) -> Any:
        """Return any version of an object that has left the store, as the event of a deletion may be stale."""
        return self._read(kind, where, fields, Freshness.CACHED, is_removed=True)

    def missing(self, kind: Kind, /, where: Condition | None = None, *, live: bool = False, **fields: object) -> None:
        """Continue only if a get or a list finds no such object. A cache may lack any object, so only `live` has an effect."""
        version = self._make_version(kind)
        condition = self._check(select(version, where, fields), version)
        self._operations.append(Miss(version, condition, self._choose_freshness(live=live), find_origin()))

    def any(self, of: object, /, *, optional: bool = False) -> Any:
        """Return any value of a type, for what the code computes or draws at random. If `optional`, it may be absent."""
        value_type = FLAG if of is bool else read_type(of, "do.any")
        if value_type.is_uid:
            raise LanguageError(f"do.any: no client can guess a UID; write do.get({value_type.name}).uid")
        variable = Variable(self._make_name(value_type.name), value_type, optional)
        self._known.add(variable)
        self._operations.append(Choose(variable, optional or value_type is FLAG, find_origin()))
        return variable

    def require(self, *conditions: object) -> None:
        """Continue only if all these conditions hold."""
        for condition in conditions:
            self._operations.append(Guard(self._check(check_condition(condition, "do.require")), find_origin()))

    # ---- writes, each of which returns the object as the response has it

    def create(self, kind: Kind, /, **fields: object) -> Any:
        """Create an object, which fails if its name is taken. Without a `name`, the server generates one."""
        identity = self._check_kind(kind).read_identity(fields)
        others = {name: value for name, value in fields.items() if kind.get_field(name) not in kind.identity}
        assignments = self._read_assignments(kind, others)
        if kind.grace:
            assignments += (Assignment(kind.grace, None, TRUE),)
        return self._write(Verb.CREATE, Named(kind, identity), None, assignments)

    def update(self, target: Object, /, **fields: object) -> Any:
        """Change fields of an object, which fails if it has changed since it was read."""
        return self.patch(target, precondition=Precondition.RESOURCE_VERSION, **fields)

    def patch(self, target: Object | Named, /, *, precondition: str | None = None, **fields: object) -> Any:
        """Change fields of whichever object has the target's name. The `precondition` is "uid" or "resourceVersion"."""
        if not fields:
            raise LanguageError("expected the fields that the request changes, as in do.update(claim, address=address)")
        return self._write(Verb.UPDATE, target, precondition, self._read_assignments(_name_target(target).kind, fields))

    def delete(self, target: Object | Named, /, *, precondition: str | None = None, force: bool = False) -> Any:
        """Delete whichever object has the target's name. It stays, with `deleting`, while it has a finalizer.

        A pod may also stay until its grace period ends, unless the request has `force`, which is gracePeriodSeconds=0.
        """
        kind = _name_target(target).kind
        assignments = [Assignment(kind.fields["deleting"], None, TRUE)]
        if not isinstance(force, bool):
            raise LanguageError(f"force: expected True or False, got {force!r}")
        if force:
            if kind.grace is None:
                raise LanguageError(f'force: {kind.label} has no grace period; only a kind with resource="pods" has one')
            assignments.append(Assignment(kind.grace, None, FALSE))
        return self._write(Verb.DELETE, target, precondition, tuple(assignments))

    # ---- recording

    def _read_assignments(self, kind: Kind, values: Mapping[str, object]) -> tuple[Assignment, ...]:
        if kind.grace and kind.grace.name in values and self._actor in (Actor.CONTROLLER, Actor.USER):
            raise LanguageError(f"{kind.label}.{kind.grace.name} cannot be written; end it with `do.delete(pod, force=True)`")
        return tuple(each for name, value in values.items() for each in _read_field(kind, kind.get_field(name), value))

    def _read(
        self, kind: Kind, where: Condition | None, fields: Mapping[str, object], freshness: Freshness, *, is_removed: bool
    ) -> Object:
        version = self._make_version(kind)
        self._known.add(version)
        condition = self._check(select(version, where, fields))
        self._operations.append(Read(version, condition, freshness, is_removed, find_origin()))
        return Object(version)

    def _write(self, verb: Verb, target: Object | Named, precondition: str | None, assignments: tuple[Assignment, ...]) -> Object:
        named = _name_target(target)
        kind = self._check_kind(named.kind)
        version = get_version(target) if isinstance(target, Object) else None
        if precondition not in (None, *Precondition):
            raise LanguageError(f'precondition: expected "uid" or "resourceVersion", got {precondition!r}')
        if precondition and version is None:
            raise LanguageError("an update or a precondition needs an object that was read; with only a name, use `do.patch`")
        if self._actor is Actor.CONTROLLER:
            _check_subresource(verb, kind, assignments)
        keys = [each.key for each in assignments if each.key is not None]
        for value in (*named.identity.values(), *keys, *(each.value for each in assignments)):
            self._check(value)
        old = None if verb is Verb.CREATE else Version(self._make_name(f"stored_{kind.label}"), kind)
        new = Version(self._make_name(f"written_{kind.label}"), kind)
        self._known.add(new)
        compared = Precondition(precondition) if precondition else None
        self._operations.append(Write(verb, named.identity, assignments, version, compared, old, new, find_origin()))
        return Object(new)

    def _choose_freshness(self, *, live: bool) -> Freshness:
        if not isinstance(live, bool):
            raise LanguageError(f"live: expected True or False, got {live!r}")
        if self._actor is Actor.USER or (live and self._is_fenced):
            return Freshness.ATOMIC
        return Freshness.LIVE if live else Freshness.CACHED

    def _check_kind(self, kind: object) -> Kind:
        if not isinstance(kind, Kind) or self._kinds.get(kind.label) is not kind:
            raise LanguageError(f"expected a kind of this design ({', '.join(self._kinds)}), got {kind!r}")
        kind.is_in_use = True
        return kind

    def _make_version(self, kind: Kind) -> Version:
        return Version(self._make_name(self._check_kind(kind).label), kind)

    def _make_name(self, label: str) -> str:
        name = label.lower()
        self._names[name] += 1
        return name if self._names[name] == 1 else f"{name}{self._names[name]}"

    def _check(self, formula: Formula, *local: Version) -> Formula:
        if any(isinstance(part, Exists) for part in walk(formula)):
            raise LanguageError(
                "only a property can use `exists`; a decision reads with `do.get` and `do.missing`."
                " To wait until each object has another, note those that do in a map, and use `do.missing` for the rest"
            )
        if foreign := find_variables(formula) - self._known - set(local):
            raise LanguageError(f"{min(each.name for each in foreign)} was not read in this decision; {NO_MEMORY}")
        return formula


def record(function: Callable[..., object], do: Reconcile, name: str, origin: Origin) -> Decision:
    """Run a user's function, and return its decision."""
    if len(read_parameters(function)) != 1:
        raise LanguageError(f"{name}: expected the single parameter `do`; get objects with `do.get`, and values with `do.any`")
    if function(do) is not None:
        raise LanguageError(f"{name}: a decision returns nothing; it ends with a write, such as `do.update`")
    operations = tuple(do._operations)  # The public names of `do` are the language.
    if not operations or not isinstance(operations[-1], Write):
        raise LanguageError(f"{name}: expected a write at the end, since a read or a guard affects only the writes after it")
    return Decision(name, do._actor, sentence_of(function), operations, origin)


def _name_target(target: object) -> Named:
    if isinstance(target, Named):
        return target
    if not isinstance(target, Object):
        raise LanguageError(f"expected an object from `do.get`, or a name as in `Secret.named(claim.name)`, got {target!r}")
    version = get_version(target)
    return Named(version.kind, {field: Attribute(version, field) for field in version.kind.identity})


def _read_field(kind: Kind, field: Field, value: object) -> Iterator[Assignment]:
    what = f"{kind.label}.{field.name}"
    if field in kind.identity or field.name in ("uid", "deleting"):
        raise LanguageError(f'{what} cannot be written; see `do.delete`, and precondition="uid"')
    if field.key_type is None:
        yield Assignment(field, None, convert(value, field.type, what))
        return
    if not isinstance(value, dict):
        raise LanguageError(f"{what} is a map: expected the entries that change, as in {field.name}={{key: value}}")
    for key, entry in value.items():
        yield Assignment(field, convert(key, field.key_type, f"the key of {what}"), convert(entry, field.type, what))


def _is_initial_phase(kind: Kind, assignment: Assignment) -> bool:
    if assignment.field.path != "status.phase" or not isinstance(assignment.value, Literal):
        return False
    return (kind.resource, assignment.value.value) in INITIAL_PHASES


def _check_subresource(verb: Verb, kind: Kind, assignments: tuple[Assignment, ...]) -> None:
    """A proof must not rest on a write that is atomic only in the design."""
    if verb is Verb.CREATE:
        assignments = tuple(each for each in assignments if not _is_initial_phase(kind, each))
    status = [each.field.name for each in assignments if each.field.is_status]
    if kind.status_subresource and status and (verb is Verb.CREATE or len(status) < len(assignments)):
        raise LanguageError(
            f"{kind.label}.{status[0]} is in the status, which needs a request of its own: write it separately,"
            " or declare the kind with status_subresource=False"
        )
