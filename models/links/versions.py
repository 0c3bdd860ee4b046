"""How the objects of a specification are versions of api.py, for the links that objects.py builds."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from kubeproof.models.api import Uid, Version
from kubeproof.models.logic import Action, Formula, Function, Relation, Specification, ite
from kubeproof.models.logic.formulas import Sort, Variable, conjunction
from kubeproof.models.logic.links import Joint, Link
from kubeproof.models.logic.rewriting import Update, closed, equate, make_arguments, substitute
from kubeproof.models.logic.specification import Kind, Property


@dataclass(frozen=True, slots=True)
class Objects:
    """The objects of one kind: one for each element of a sort, or a single one.

    A tuple of a field, and an action that changes one, belong to their first argument of that sort.
    """

    kind: str
    sort: Sort | None
    fields: Sequence[Relation | Function]
    creations: Sequence[Action] = ()
    """Without any, objects are created with their initial fields. All actions that are not listed are updates."""
    removals: Sequence[Action] = ()
    overtaken: Action | None = None
    """The removal that can hit any object at any time, as an overtaken one does. Without it, that must not happen."""
    unchanged: Relation | None = None
    """Says that no write has come since a client read the object. A guard on it is a resourceVersion in the request."""
    exists: Callable[[Any], Formula] | None = None
    """If given, a removal after which the object still exists is an update, such as of an object with a finalizer."""
    owner: Any = None
    """A rigid function that gives the object for an argument of another sort."""
    name: Callable[[Any], Any] | None = None
    """The name of an object, if the specification has names."""

    def find_object(self, arguments: Sequence[Any]) -> tuple[Any, ...]:
        """Return the object to which these arguments belong. That of a single object is the empty tuple."""
        if self.sort is None:
            return ()
        for argument in arguments:
            if argument.sort is self.sort:
                return (argument,)
        return next((self.owner(argument),) for argument in arguments if argument.sort is self.owner.sorts[0])


class Versions:
    """The symbols by which a link relates the objects of one kind to versions of api.py, and its invariants about them."""

    def __init__(self, link: Link, objects: Objects) -> None:
        self.objects = objects
        self._api = link.below
        self._product = product = link.product
        kind = objects.kind
        sorts = () if objects.sort is None else (objects.sort,)
        self.has_name = product.relation(f"is_{kind}", self._api.name.result, rigid=True, says="the name is of this kind")
        self._of_uid = [product.function(f"{kind}_of", Uid, to=sort, rigid=True) for sort in sorts]
        self.was_created = product.relation(f"{kind}_was_created", *sorts)
        self.latest = product.function(f"latest_{kind}", *sorts, to=Version, ghost=True)
        self.contents = {field: self._declare_content(field) for field in objects.fields}
        self._variables = tuple(Variable("x", sort) for sort in sorts)
        product.init(f"no_{kind}", closed(self._variables, ~self.was_created(*self._variables)))
        self._declare_versions()
        for field in objects.fields:
            self._declare_field(field)
        if objects.unchanged is not None:
            self.named = product.relation(f"names_{kind}", Version, *objects.unchanged.sorts, says="the client has read it")
            self._declare_unchanged(objects.unchanged)

    def find_object(self, v: Any) -> tuple[Any, ...]:
        """Return the object that a version writes, if that is of this kind."""
        return tuple(function(self._api.uid(v)) for function in self._of_uid)

    def writes(self, v: Any, target: Sequence[Any]) -> Formula:
        """The version writes this object."""
        is_same = (own == other for own, other in zip(self.find_object(v), target, strict=True))
        return conjunction(self.has_name(self._api.name(v)), *is_same)

    def evaluate_at(self, expression: Any, read: Variable) -> Any:
        """Return what a server makes of a formula about the object, given the version that it has read."""
        substitutes = dict(self.contents)
        if self.objects.unchanged is not None:
            substitutes[self.objects.unchanged] = self.named
        updates: dict[Any, Update] = {}
        for field, content in substitutes.items():
            arguments = make_arguments(field)
            updates[field] = Update(arguments, content(read, *arguments))
        return substitute(expression, {}, updates)

    def store(self, step: Joint, v: Variable, read: Variable | None, changes: Mapping[Any, Update]) -> None:
        """Let a step store the version v. It has the changed fields of the version `read`, or else the changed initial ones."""
        for field, content in self.contents.items():
            arguments = make_arguments(field)
            value = substitute(field(*arguments), {}, changes)
            if read is not None:
                value = self.evaluate_at(value, read)
            version = Variable("y", Version)
            step.updates[content] = Update((version, *arguments), ite(version == v, value, content(version, *arguments)))
        is_written = self.writes(v, self._variables)
        step.updates[self.latest] = Update(self._variables, ite(is_written, v, self.latest(*self._variables)))
        if read is None:
            step.add(self.was_created, *self.find_object(v))

    def note_reads(self, step: Joint, changes: Mapping[Any, Update]) -> None:
        """Let a client that has read an object name its latest version, and one that has forgotten it none."""
        assert self.objects.unchanged is not None
        version = Variable("y", Version)
        arguments = make_arguments(self.objects.unchanged)
        target = self.objects.find_object(arguments)
        before = self.objects.unchanged(*arguments)
        is_latest = self.was_created(*target) & (version == self.latest(*target))
        value = ite(substitute(before, {}, changes), is_latest, self.named(version, *arguments) & ~before)
        step.updates[self.named] = Update((version, *arguments), value)

    def _declare_content(self, field: Relation | Function) -> Any:
        """Declare the value that a field has in each version."""
        if isinstance(field, Function):
            return self._product.function(f"{field.name}_in", Version, *field.sorts, to=field.result)
        return self._product.relation(f"{field.name}_in", Version, *field.sorts)

    def _declare_versions(self) -> None:
        v = Variable("v", Version)
        latest = self.latest(*self._variables)
        is_before = self.was_created(*self._variables) & (v <= latest) & (self._api.name(v) == self._api.name(latest))
        is_last = (self._api.written(v) & self.writes(v, self._variables)) >> is_before
        is_written = self.was_created(*self._variables) >> (self._api.written(latest) & self.writes(latest, self._variables))
        add_invariant(self._product, f"latest_{self.objects.kind}_is_last", (v, *self._variables), is_last & is_written)

    def _declare_field(self, field: Relation | Function) -> None:
        arguments = make_arguments(field)
        target = self.objects.find_object(arguments)
        is_stored = equate(field(*arguments), self.contents[field](self.latest(*target), *arguments))
        add_invariant(self._product, f"{field.name}_is_stored", arguments, self.was_created(*target) >> is_stored)

    def _declare_unchanged(self, unchanged: Relation) -> None:
        v = Variable("v", Version)
        arguments = make_arguments(unchanged)
        target = self.objects.find_object(arguments)
        latest = self.latest(*target)
        is_past = self.was_created(*target) & (v <= latest) & ((v == latest) >> unchanged(*arguments))
        self._product.init(f"no_{self.objects.kind}_is_read", closed((v, *arguments), ~self.named(v, *arguments)))
        add_invariant(self._product, f"latest_is_{unchanged.name}", (v, *arguments), self.named(v, *arguments) >> is_past)


def add_invariant(spec: Specification, name: str, variables: tuple[Variable, ...], body: Formula) -> None:
    """Declare an invariant that a program has built."""
    spec.properties[name] = Property(name, Kind.INVARIANT, "", variables, body)
