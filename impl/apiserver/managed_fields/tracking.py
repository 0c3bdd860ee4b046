"""Notes who has changed which fields, and merges configurations that are applied (structured-merge-diff, merge/update.go)."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache, reduce
from typing import Any

from kubeproof.impl.apiserver.managed_fields.comparison import Differences, differences, fields_of, fields_of_new
from kubeproof.impl.apiserver.managed_fields.field_sets import FieldSet, difference, intersection, union
from kubeproof.impl.apiserver.managed_fields.managers import (
    Manager,
    Managers,
    Owned,
    are_readable,
    decoded,
    encoded,
    entry_of,
    unite_oldest,
)
from kubeproof.impl.apiserver.managed_fields.merging import merged, with_named_fields, without
from kubeproof.impl.apiserver.managed_fields.shapes import Shape, shape_of, shape_of_schema
from kubeproof.impl.apiserver.schema import decode, type_named, type_of
from kubeproof.impl.apiserver.strategy import Kind, Object

UNOWNED = {
    "name", "namespace", "creationTimestamp", "selfLink", "uid", "clusterName", "generation", "managedFields", "resourceVersion",
}  # fmt: skip
"""The fields of metadata that belong to nobody (stripmeta.go)."""
UNOWNED_FIELDS: FieldSet = {"f:apiVersion": {}, "f:kind": {}, "f:metadata": {}}
BEFORE_APPLY = "before-first-apply"
"""The manager of what was there when nobody was noted."""


class Conflicts(Exception):
    """A configuration would change fields of other managers."""

    def __init__(self, fields: Mapping[Manager, FieldSet]) -> None:
        super().__init__()
        self.fields = fields


@dataclass(frozen=True)
class Tracker:
    """Notes the owners of an object's fields in requests to a resource, or to a subresource."""

    kind: Kind
    subresource: str
    shape: Shape
    empty: Object
    """An object of the kind without any value."""

    def note(self, value: Object, old: Object | None, name: str, now: str) -> None:
        """Note that changed fields belong to who has changed them, and all fields of a new object to its creator.

        Where nothing was noted before, nothing is.
        """
        given, served = value["metadata"].pop("managedFields", None), self.kind.strategy.served
        if not old and not given:  # a case of its own, because there are many creations
            if fields := fields_of_new(self._owned_part(served(value)), self._nothing, self.shape):
                manager = Manager("Update", name, self.kind.api_version, self.subresource)
                value["metadata"]["managedFields"] = [entry_of(manager, Owned(fields, self.kind.api_version, now))]
            return
        managers, before = self._managers_before(given, old), self._owned_part(served(old)) if old else self._nothing
        if managers or not old:
            self._note(managers, differences(before, self._owned_part(served(value)), self.shape), name, now)
            _set(value, managers)

    def _managers_before(self, given: Any, old: Object | None) -> Managers:
        """The managers before a write. Clients may change the entries; `[]` and `[{}]` remove them all."""
        before = old["metadata"].get("managedFields") if old else None
        if self.subresource or given in (None, before):
            return decoded(before or ())
        return {} if given in ([], [{}]) else decoded(given if are_readable(given) else before or ())

    def _note(self, managers: Managers, changes: Differences, name: str, now: str) -> None:
        _take(managers, changes)
        if taken := union(changes.modified, changes.added):
            manager = Manager("Update", name, self.kind.api_version, self.subresource)
            if manager in managers:
                taken = union(managers[manager].fields, taken)
            managers[manager] = Owned(taken, self.kind.api_version, now)
        unite_oldest(managers)

    def applied(self, live: Object, config: Object, name: str, now: str, *, force: bool) -> Object:
        """The live object with a configuration merged into it. Raises Conflicts."""
        if not (managers := decoded(live["metadata"].get("managedFields") or ())):
            self._note(managers, differences(self._nothing, self._owned_part(live), self.shape), BEFORE_APPLY, now)
        manager = Manager("Apply", name, "", self.subresource)
        last = managers.pop(manager, Owned({}, self.kind.api_version))
        own = difference(fields_of(self._owned_part(config), self.shape, is_applied=True), UNOWNED_FIELDS)
        named = fields_of({"metadata": config["metadata"]}, self.shape, is_applied=True)
        owned = reduce(union, (own, *(each.fields for each in managers.values())), named)
        new: Object = self._pruned(merged(live, config, self.shape), owned, last.fields)
        changes = differences(self._owned_part(live), self._owned_part(new), self.shape)
        changed = union(changes.modified, changes.added)
        conflicts = {each: common for each, (fields, *_) in managers.items() if (common := intersection(fields, changed))}
        if conflicts and not force:
            raise Conflicts(conflicts)
        _take(managers, changes)
        if own:
            managers[manager] = Owned(own, self.kind.api_version, last.time if new == live else now)
        new["metadata"] = dict(new["metadata"])
        _set(new, managers)
        return new

    def unchanged_fields(self, config: Object, live: Object) -> FieldSet:
        """The fields of a configuration that the live object has with the same values."""
        return difference(fields_of(config, self.shape, is_applied=True), reduce(union, differences(config, live, self.shape)))

    def _pruned(self, value: Object, owned: FieldSet, last: FieldSet) -> Object:
        """The value without those of its manager's last fields that nobody owns now."""
        if not last:
            return value
        last, owned = with_named_fields(last, self.shape), with_named_fields(owned, self.shape)
        fields = self._named_fields(value)
        rest = without(value, last, self.shape)
        rest = without(value, difference(difference(fields, self._named_fields(rest)), owned), self.shape)
        pruned: Object = without(value, intersection(difference(fields, self._named_fields(rest)), last), self.shape)
        return pruned

    def _named_fields(self, value: Object | None) -> FieldSet:
        return with_named_fields(fields_of(value or {}, self.shape, is_applied=True), self.shape)

    def _owned_part(self, value: Object) -> Object:
        """The fields that have owners, and that a request may change."""
        part = self.kind.strategy.changeable(value, self.subresource)
        return part | {"metadata": {name: each for name, each in part["metadata"].items() if name not in UNOWNED}}

    @cached_property
    def _nothing(self) -> Object:
        return self._owned_part(self.empty)


@lru_cache(1000)
def tracker_of(kind: Kind, subresource: str) -> Tracker:
    """The tracker for requests to a kind, or to one of its subresources."""
    type_, schema = type_of(kind.api_version, kind.name), kind.strategy.schema
    if type_:
        shape = shape_of(type_)
    else:
        shape = shape_of_schema(schema or {})
        shape = replace(shape, fields={**shape.fields, "metadata": shape_of(type_named("meta.v1.ObjectMeta"))})
    empty, _ = decode({"apiVersion": kind.api_version, "kind": kind.name}, kind.api_version, kind.name)
    return Tracker(kind, subresource, shape, empty)


def keep_times(value: Object, old: Object) -> None:
    """Undo changes of the entries' times if nothing else has changed, so that nothing is written (fieldmanager/equality.go)."""
    entries, before = [each["metadata"].get("managedFields") or [] for each in (value, old)]
    if entries != before and [_timeless(each) for each in entries] == [_timeless(each) for each in before]:
        kept = value | {"metadata": value["metadata"] | {"managedFields": before}}
        if kept == old:
            value["metadata"]["managedFields"] = before


def _timeless(entry: Mapping[str, Any]) -> Object:
    return {name: value for name, value in entry.items() if name != "time"}


def _take(managers: Managers, changes: Differences) -> None:
    """Remove changed fields from those of all managers."""
    changed = reduce(union, changes) if managers else {}
    for manager, owned in list(managers.items()):
        if fields := difference(owned.fields, changed):
            managers[manager] = owned._replace(fields=fields)
        else:
            del managers[manager]


def _set(value: Object, managers: Managers) -> None:
    if managers:
        value["metadata"]["managedFields"] = encoded(managers)
    else:
        value["metadata"].pop("managedFields", None)
