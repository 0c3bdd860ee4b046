"""The values of jepsen-io/etcd's register: `[key [version value]]`, or `[version value]` if there is one register."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.jepsen.entries import Entry, is_pair


def is_versioned(entries: Sequence[Entry]) -> bool:
    """Whether all invocations have a place for a version, and one leaves it open."""
    invocations = [each for each in entries if each.type == "invoke"]
    if not all(is_pair(each.value) for each in invocations):
        return False
    has_keys = _has_keys(entries)
    values = [(each.function, each.value[1] if has_keys else each.value) for each in invocations]
    values = [each for each in values if each != ("read", None)]
    return all(_has_version(*each) for each in values) and any(value[0] is None for _, value in values)


def with_versions(path: str, entries: Sequence[Entry]) -> list[Entry]:
    """The entries with values `[key value]`, and their versions apart. A single register gets the key nil."""
    has_keys = _has_keys(entries)
    return [_with_version(path, each, has_keys) if each.type in ("invoke", "ok") else each for each in entries]


def _has_keys(entries: Sequence[Entry]) -> bool:
    return any(each.type == "invoke" and is_pair(each.value) and each.value[0] is not None for each in entries)


def _has_version(function: str, value: Any) -> bool:
    if not is_pair(value) or not (value[0] is None or type(value[0]) is int):
        return False
    return function in ("read", "write") or (function == "cas" and is_pair(value[1]))


def _with_version(path: str, entry: Entry, has_keys: bool) -> Entry:
    keyed = entry.value if has_keys else (None, entry.value)
    if is_pair(keyed) and entry.function == "read" and keyed[1] is None:
        return entry._replace(value=keyed)
    if not is_pair(keyed) or not _has_version(entry.function, keyed[1]):
        shape = "[key [version value]]" if has_keys else "[version value]"
        raise InvalidInput(path, entry.line, f":value: expected {shape} of a read, write or cas, got {entry}")
    key, (version, value) = keyed
    return entry._replace(value=(key, value), version=version)
