"""Converts a record of the compiled JSON parser back into the msgspec Struct that it stands for.

A very long history of etcd is parsed into an integer array (decoding.py) to avoid millions of Python objects. The few
operations that belong to a suspected violation are needed as objects after all (../excerpt).
"""

from typing import Any

from msgspec import Struct

from kubeproof.conformance.systems.etcd.histories.records.decoding import Records
from kubeproof.conformance.systems.etcd.histories.records.fields import INTEGER, LIST, NEXT, RECORD, TEXT, TRUTH, describe_fields


def load_object[Item: Struct](records: Records, struct: type[Item], record: int) -> Item:
    """Return the object of a record. An absent or empty field gets its default, or the empty value if it is required."""
    values: dict[str, Any] = {}
    for slot, (name, content, inner, is_required) in enumerate(describe_fields(struct), 1):
        value = int(records.slots[record + slot])
        if not value:
            if is_required:
                values[name] = "" if content == TEXT else 0
        elif content == RECORD:
            values[name] = load_object(records, inner, value)
        elif content == LIST:
            values[name] = items = []
            while value:
                items.append(load_object(records, inner, value))
                value = int(records.slots[value + NEXT])
        elif content == TEXT:
            values[name] = records.texts.get_bytes(value).decode()
        elif content == INTEGER:
            values[name] = value
        elif content == TRUTH:
            values[name] = True
    return struct(**values)
