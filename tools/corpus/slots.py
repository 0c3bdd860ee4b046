"""The places of the API's schema in which a value can stand, as far as the recorded release has them.

What is learned about a slot holds wherever its type occurs. So what the scheduler reads of a pod is also varied in a template.
"""

from collections.abc import Mapping
from functools import cache
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.corpus.families import KINDS
from kubeproof.conformance.systems.kubernetes.inputs.decoding.field_history import find_lifetime
from kubeproof.impl.apiserver.schema import Type, type_of
from tools.corpus.material import ALPHABETS, RELEASE

Path = tuple[str, ...]
"""A kind, and then the keys that lead to a value in its objects."""
ITEM = "[]"
"""The key of any item of a list."""
METADATA = "meta.v1.ObjectMeta"


class Slot(NamedTuple):
    """A field of a type such as `PodSpec`, or the items or one entry of that field."""

    owner: str
    field: str
    type: Type
    enum: tuple[str, ...] = ()
    entry: str = ""
    """The key, if it is an entry of a map."""

    def look_up[Row](self, table: Mapping[str, list[Row]]) -> list[Row]:
        """Return the row of an alphabet for this field."""
        return table.get(f"{self.owner}.{self.field}") or table.get(self.field, [])

    def enter(self, key: str) -> Slot | None:
        """Return the slot of a field, an item or an entry. Return None if the generator cannot set it."""
        if self.type.element is None:
            return list_fields(self).get(key)
        if self.type.is_map:
            return self._replace(type=self.type.element, entry=key)
        return self._replace(type=self.type.element) if key == ITEM else None


@cache
def get_root(kind: str) -> Slot:
    """Return the slot of a whole object."""
    type_ = type_of(KINDS[kind].api_version, kind)
    assert type_ is not None
    return Slot("", "", type_)


@cache
def list_fields(slot: Slot) -> dict[str, Slot]:
    """Return the fields of a struct that the generator can set."""
    owner = slot.owner if slot.type.name == METADATA else slot.type.name.rpartition(".")[2]
    identity = ("apiVersion", "kind") if "metadata" in slot.type.fields else ("name",) if slot.type.name == METADATA else ()
    fields = {}
    for name, field in slot.type.fields.items():
        lifetime = find_lifetime(f"{slot.type.name}.{name}")
        is_fixed = name in identity or not ALPHABETS.fixed.isdisjoint((name, f"{owner}.{name}"))
        if not is_fixed and (lifetime is None or lifetime.includes(RELEASE.minor)):
            fields[name] = Slot(owner, name, field.type, field.values)
    return fields


@cache
def locate(path: Path) -> Slot | None:
    """Return the slot at the end of a path, or None if the generator cannot set it."""
    if len(path) == 1:
        return get_root(path[0]) if path[0] in KINDS else None
    parent = locate(path[:-1])
    return parent.enter(path[-1]) if parent else None
