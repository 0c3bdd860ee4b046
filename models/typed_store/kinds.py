"""The kinds of objects in a design: their fields, what users may do to them, and where a real cluster has them."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any

from kubeproof.models.logic.formulas import Formula, LanguageError, conjunction
from kubeproof.models.typed_store.decisions import Origin, find_origin
from kubeproof.models.typed_store.scopes import CLUSTER_SCOPED
from kubeproof.models.typed_store.terms import (
    FLAG,
    Exists,
    Field,
    Name,
    Object,
    ValueType,
    Version,
    check_condition,
    convert,
)

RESERVED = ("name", "namespace", "uid", "owner", "deleting", "live", "where", "precondition")
"""The built-in fields, and the keywords of the calls that also take fields."""

GRACE_PERIOD = "has_grace_period"
"""The field of a pod that is true until its grace period has ended. Until then, it keeps the pod as a finalizer would."""

Condition = Callable[[Any], Formula]


class Kind:
    """A kind of objects. `Design.kind` explains the arguments."""

    def __init__(
        self,
        label: str,
        *,
        name: object,
        namespaced: bool,
        owner: Kind | None,
        users: Collection[str] | None,
        is_external: bool = False,
        cluster_scoped: bool = False,
        resource: str = "",
        selector: str = "",
        template: str = "",
        status_subresource: bool = True,
    ) -> None:
        self.label = label
        self.owner = owner
        self.names_users = users is not None
        """Whether the design says what users do to these objects, even if that is nothing."""
        self.users = read_words(
            () if users is None else users, ("create", "delete"), f"{label}: users", "; for updates, give a field `users`"
        )
        self.is_external = is_external
        self.is_namespaced = namespaced
        self.is_cluster_scoped = cluster_scoped or (isinstance(resource, str) and resource in CLUSTER_SCOPED)
        """If it is neither, all its objects are in one namespace, or the design does not say that they have none."""
        if self.is_namespaced and self.is_cluster_scoped:
            raise LanguageError(f"{label}: {resource or 'this kind'} is cluster-scoped, so remove namespaced=True")
        self.resource = resource
        self.selector = selector
        self.template = template
        self.status_subresource = status_subresource
        self.origin = find_origin()
        self.is_in_use = False
        """Whether a decision has used it, after which its names cannot get another part."""
        self.uid_type = ValueType(label, is_uid=True)
        self.fields: dict[str, Field] = {}
        self.origins: dict[Field, Origin] = {}
        self.immutable: set[Field] = set()
        """The fields of which the design says that users cannot change them."""
        self.identity: list[Field] = []
        """The fields in which two stored objects cannot all agree: the name, the namespace and other parts of the name."""
        self._add(Field("uid", self.uid_type, path="metadata.uid"))
        self._add_to_identity(Field("name", read_type(name, f"{label}: name"), path="metadata.name"))
        if namespaced:
            self._add_to_identity(Field("namespace", Name, path="metadata.namespace"))
        self._add(Field("deleting", FLAG))
        self.grace: Field | None = None
        if resource == "pods":  # No other resource has a RESTGracefulDeleteStrategy.
            self.grace = Field(GRACE_PERIOD, FLAG, path="metadata.deletionGracePeriodSeconds", finalizer="(grace period)")
            self._add(self.grace)
        if owner is not None:
            if not isinstance(owner, Kind):
                raise LanguageError(f"{label}: owner: expected a kind, got {owner!r}")
            self._add(Field("owner", owner.uid_type))

    def __repr__(self) -> str:
        return self.label

    def field(
        self,
        name: str,
        of: object,
        path: str = "",
        *,
        users: Collection[str] = (),
        required: bool = False,
        in_name: bool = False,
        immutable: bool = False,
    ) -> None:
        """Declare a field. Its type is `bool`, a type of values, a kind for a UID, or `{key type: value type}` for a map.

        `users` says in which requests users may set it: "create", "update" or both. They may omit it unless it is `required`.
        A field that is `in_name` is a further part of the object's name, as the pool is in `POOL-ADDRESS`.
        One that users only set in a creation is `immutable` if the API server refuses to change it.
        """
        what = self._check_name(name)
        key_type = None
        if isinstance(of, dict) and len(of) == 1:
            ((key, of),) = of.items()
            key_type = read_type(key, what)
        value_type = FLAG if of is bool else read_type(of, what)
        field = Field(name, value_type, key_type, path, read_words(users, ("create", "update"), f"{what}: users"), required)
        self._check_users(field)
        if immutable and field.users != ("create",):
            raise LanguageError(f'{what}: `immutable` says that users only set it in a creation, so it needs users=["create"]')
        if immutable:
            self.immutable.add(field)
        if not in_name:
            self._add(field)
        elif key_type or value_type is FLAG or field.users:
            raise LanguageError(f"{what}: a part of the name is no map and no flag, and has no `users`")
        else:
            self._add_to_identity(field)

    def finalizer(self, name: str, real_name: str = "", *, users: Collection[str] = ()) -> None:
        """Declare a finalizer, as a field that is true while an object has it."""
        what = self._check_name(name)
        field = Field(name, FLAG, users=read_words(users, ("create", "update"), f"{what}: users"), finalizer=real_name)
        self._check_users(field)
        self._add(field)

    def named(self, name: object, **other_parts: object) -> Named:
        """Return the target of a request that knows only the name, and the namespace if the kind has one."""
        identity = self.read_identity({"name": name, **other_parts})
        if len(identity) <= len(other_parts) or name is None:
            raise LanguageError(f"{self.label}.named: expected exactly {', '.join(field.name for field in self.identity)}")
        return Named(self, identity)

    def exists(self, where: Condition | None = None, **fields: object) -> Formula:
        """Return the condition, for a property, that the store has an object with these fields for which `where` holds."""
        version = Version(self.label.lower(), self)
        return Exists(version, select(version, where, fields))

    @property
    def past(self) -> Past:
        """The annotation for a parameter of a property that ranges over all versions that were ever stored."""
        return Past(self)

    @property
    def finalizers(self) -> list[Field]:
        """The fields that keep a terminating object: its finalizers, and the grace period of a pod."""
        return [field for field in self.fields.values() if field.finalizer is not None]

    @property
    def declared_finalizers(self) -> list[Field]:
        """The fields that stand for entries of `metadata.finalizers`."""
        return [field for field in self.finalizers if field is not self.grace]

    def get_field(self, name: str) -> Field:
        """Return a field, or raise LanguageError."""
        if name not in self.fields:
            raise LanguageError(f"{self.label} has no field {name}; it has {', '.join(self.fields)}")
        return self.fields[name]

    def read_identity(self, values: Mapping[str, object]) -> dict[Field, Formula]:
        """Return the parts of the name among the arguments of a call. Only the name itself may be omitted."""
        identity = {}
        for field in self.identity:
            if values.get(field.name) is not None:
                identity[field] = convert(values[field.name], field.type, f"{self.label}.{field.name}")
            elif field.name != "name":
                raise LanguageError(f"{self.label}: expected the argument {field.name}, which is part of an object's name")
        return identity

    def _check_name(self, name: str) -> str:
        if not isinstance(name, str) or not name.isidentifier() or name.startswith("_"):
            raise LanguageError(f"{self.label}: expected the name of a field, such as 'address', got {name!r}")
        if name in RESERVED or name in self.fields:
            raise LanguageError(f"{self.label}: the name {name} is taken; choose another one for this field")
        return f"{self.label}.{name}"

    def _check_users(self, field: Field) -> None:
        what = f"{self.label}.{field.name}"
        if "create" in field.users and "create" not in self.users:
            raise LanguageError(f'{what}: users do not create a {self.label}; add users=["create"] to the kind')
        if "create" in field.users and field.key_type:
            raise LanguageError(f'{what}: users fill a map one entry at a time; write users=["update"]')
        if field.users and (field.type.is_uid or (field.key_type and field.key_type.is_uid)):
            raise LanguageError(f"{what}: users cannot guess a UID; use the type Name, or write a decision with `@design.user`")
        if field.required and not field.users:
            raise LanguageError(f"{what}: `required` says that users always set the field, so it needs `users`")

    def _add(self, field: Field) -> None:
        self.fields[field.name] = field
        self.origins[field] = find_origin()

    def _add_to_identity(self, field: Field) -> None:
        if self.is_in_use:
            raise LanguageError(f"{self.label}.{field.name}: declare a part of the name before the decisions")
        if field.type.is_uid and "create" in self.users:
            raise LanguageError(f"{self.label}.{field.name}: users cannot guess a UID; write a decision with `@design.user`")
        self._add(field)
        self.identity.append(field)


@dataclass(frozen=True)
class Named:
    """Whichever object has a name when a request arrives."""

    kind: Kind
    identity: Mapping[Field, Formula]

    def __bool__(self) -> bool:
        raise LanguageError("`named` reads nothing: write one decision with `do.get`, and one with `do.missing`")


@dataclass(frozen=True)
class Past:
    """All versions of a kind that were ever stored."""

    kind: Kind

    def exists(self, where: Condition | None = None, **fields: object) -> Formula:
        """Return the condition, for a property, that the store has had such a version at some time."""
        version = Version(self.kind.label.lower(), self.kind)
        return Exists(version, select(version, where, fields), is_past=True)


def read_type(given: object, what: str) -> ValueType:
    """Return a type of values. A kind stands for its UIDs."""
    if isinstance(given, Kind):
        return given.uid_type
    if not isinstance(given, ValueType):
        raise LanguageError(f"{what}: expected Name, a kind, or a type from `design.value`, got {given!r}")
    return given


def read_words(given: Collection[str], allowed: Collection[str], what: str, advice: str = "") -> tuple[str, ...]:
    """Return one word or several, each of which must be allowed."""
    words = (given,) if isinstance(given, str) else given
    if not isinstance(words, Collection) or any(word not in allowed for word in words):
        raise LanguageError(f"{what}: expected some of {', '.join(allowed)}, got {given!r}{advice}")
    return tuple(words)


def select(version: Version, where: Condition | None, fields: Mapping[str, object]) -> Formula:
    """Return the condition that a version has these fields, and that `where` holds for it."""
    candidate = Object(version)
    conditions = [getattr(candidate, name) == value for name, value in fields.items()]
    if where is not None:
        if not callable(where):
            raise LanguageError("where: expected a function, such as `lambda claim: claim.address.is_set`")
        conditions.append(check_condition(where(candidate), "where"))
    return conjunction(*conditions)
