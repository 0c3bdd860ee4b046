"""Objects, their keys in etcd, and their stored form. The resourceVersion is the revision of the last write."""

import json
from typing import Any

from kubeproof.impl.apiserver.storage.errors import EmptyKey, InvalidKey, InvalidVersion

Object = dict[str, Any]
"""An API object as JSON has it."""
PREFIX = "/registry"
VERSION_MAX = 2**64 - 1

_encode = json.JSONEncoder(sort_keys=True, separators=(",", ":"), ensure_ascii=False, check_circular=False).encode
_decode = json.JSONDecoder().decode


def prepared(key: str, *, recursive: bool = False) -> str:
    """The key in etcd; of a recursive request the prefix of all keys below. Raises EmptyKey or InvalidKey."""
    if key in ("", "/"):
        raise EmptyKey
    if not {".", ".."}.isdisjoint(key.split("/")):
        raise InvalidKey
    return PREFIX + (key if key.startswith("/") else f"/{key}") + ("/" if recursive and not key.endswith("/") else "")


def end_of_prefix(prefix: str) -> bytes:
    """The first key behind all that begin with the prefix, whose last character is never the greatest."""
    encoded = prefix.encode()
    return encoded[:-1] + bytes((encoded[-1] + 1,))


def encoded(value: Object) -> bytes:
    """The stored form. Equal objects have equal bytes."""
    metadata = {name: field for name, field in value.get("metadata", {}).items() if name != "resourceVersion"}
    return _encode({**value, "metadata": metadata}).encode()


def decoded(data: bytes, version: int) -> Object:
    """The object of a stored form that was written at this revision."""
    value: Object = _decode(data.decode())
    value.setdefault("metadata", {})["resourceVersion"] = str(version)
    return value


def with_version(value: Object, version: int) -> Object:
    """The object after it was written at this revision."""
    return {**value, "metadata": {**value.get("metadata", {}), "resourceVersion": str(version)}}


def version_of(value: Object) -> str:
    """The resourceVersion, or "" of an object that has none."""
    return str(value.get("metadata", {}).get("resourceVersion") or "")


def parsed_version(text: str) -> int:
    """A resourceVersion as a number; "" is 0."""
    if not text:
        return 0
    if not (text.isascii() and text.isdigit() and len(text) <= len(str(VERSION_MAX)) and int(text) <= VERSION_MAX):
        raise InvalidVersion
    return int(text)
