"""Makes objects of records again: of the few among many that people get to see."""

from __future__ import annotations

from typing import Any, TypeVar

from msgspec import Struct

from kubeproof.conformance.systems.etcd.histories.records.decoding import Records
from kubeproof.conformance.systems.etcd.histories.records.fields import INTEGER, LIST, NEXT, RECORD, TEXT, TRUTH, contents

Item = TypeVar("Item", bound=Struct)


def object_of(records: Records, struct: type[Item], place: int) -> Item:
    """The object of a record. A field that is absent or empty has its default value, or the empty one if it is required."""
    values: dict[str, Any] = {}
    for slot, (name, content, inner, is_required) in enumerate(contents(struct), 1):
        value = int(records.slots[place + slot])
        if not value:
            if is_required:
                values[name] = "" if content == TEXT else 0
        elif content == RECORD:
            values[name] = object_of(records, inner, value)
        elif content == LIST:
            values[name] = items = []
            while value:
                items.append(object_of(records, inner, value))
                value = int(records.slots[value + NEXT])
        elif content == TEXT:
            values[name] = records.texts.bytes_of(value).decode()
        elif content in (INTEGER, TRUTH):
            values[name] = value if content == INTEGER else True
    return struct(**values)
