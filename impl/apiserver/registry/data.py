"""The rules that ConfigMap and Secret share: named contents, which may be made immutable."""

import re
from collections.abc import Iterable, Iterator

from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value
from kubeproof.impl.apiserver.strategy import Object

SIZE_MAX = 1024 * 1024
KEY = re.compile(r"(?!\.\.)(?!\.$)[-._a-zA-Z0-9]{1,253}")


def key_problems(field: str, keys: Iterable[str]) -> Iterator[Cause]:
    """Keys are names of files."""
    for key in keys:
        if not KEY.fullmatch(key):
            message = "a valid config key must consist of alphanumeric characters, '-', '_' or '.'"
            yield invalid_value(f"{field}[{key}]", key, message)


def immutable_problems(value: Object, old: Object | None, *fields: str) -> Iterator[Cause]:
    """Immutable data stay so, with their contents."""
    if old is None or not old.get("immutable"):
        return
    message = "field is immutable when `immutable` is set"
    if not value.get("immutable"):
        yield forbidden_field("immutable", message)
    for field in fields:
        if (value.get(field) or {}) != (old.get(field) or {}):
            yield forbidden_field(field, message)
