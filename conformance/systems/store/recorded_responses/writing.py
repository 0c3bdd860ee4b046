"""Serializes requests and responses of the reference store (impl/store) as JSON, in the form of traces of a real etcd.

That form (recorded.py) follows protobuf: default values are omitted, and enums are written by name.
It is used wherever such messages are recorded, for example in the Runs of simulations. convert.py does the reverse.
"""

from enum import IntEnum
from typing import Any

from kubeproof.impl.store import requests as store

NAMES = {"id": "ID", "ttl": "TTL", "granted_ttl": "grantedTTL", "member_id": "memberID"}
"""Fields that have another name in the file."""
OPERATIONS = {
    store.RangeRequest: "request_range",
    store.PutRequest: "request_put",
    store.DeleteRangeRequest: "request_delete_range",
    store.TxnRequest: "request_txn",
    store.RangeResponse: "response_range",
    store.PutResponse: "response_put",
    store.DeleteRangeResponse: "response_delete_range",
    store.TxnResponse: "response_txn",
}
"""The names of messages inside transactions."""


def serialize_message(message: Any) -> dict[str, Any]:
    """Return a message as JSON data, without the fields that have their defaults."""
    pairs = zip(message._fields, message, strict=True)
    defaults = message._field_defaults
    return {NAMES.get(name, name): _serialize_value(_resolve_enum(value, defaults.get(name))) for name, value in pairs if value}


def _resolve_enum(value: Any, default: Any) -> Any:
    """Return the member of an enum if the field's default is one. Clients may also send numbers without a name."""
    return type(default)(value) if isinstance(default, IntEnum) and value in {*type(default)} else value


def _serialize_value(value: Any) -> Any:
    if isinstance(value, bytes):
        return value.decode("latin-1")
    if isinstance(value, IntEnum):
        return value.name
    if type(value) is tuple:
        return [_serialize_element(element) for element in value]
    return serialize_message(value) if isinstance(value, tuple) else value


def _serialize_element(element: Any) -> Any:
    """Serialize an element of a list. Those of a transaction are operations, which may be empty."""
    if element is None:
        return {}
    name = OPERATIONS.get(type(element))
    return {name: serialize_message(element)} if name else _serialize_value(element)
