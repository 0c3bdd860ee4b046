"""Recognizes and unpacks the histories of jepsen-io/etcd's register workload, whose values include the version of the key.

A value there is `[key [version value]]`, or `[version value]` if there is only one register. The version is moved to a field of
the entry, so that entries.py can pair them like those of any keyed history, for the model in histories/versioned_register.py.
"""

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.jepsen.entries import Entry, is_pair


def is_versioned(entries: Sequence[Entry]) -> bool:
    """Return whether all invocations have a slot for a version, and at least one has nil there."""
    invocations = [entry for entry in entries if entry.type == "invoke"]
    if not all(is_pair(entry.value) for entry in invocations):
        return False
    has_keys = _has_keys(entries)
    values = [(entry.function, entry.value[1] if has_keys else entry.value) for entry in invocations]
    values = [call for call in values if call != ("read", None)]
    return all(_has_version(*call) for call in values) and any(value[0] is None for _, value in values)


def extract_versions(path: str, entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries with the values `[key value]`, and their versions apart. A single register gets the key nil."""
    has_keys = _has_keys(entries)
    return [_extract_version(path, entry, has_keys) if entry.type in ("invoke", "ok") else entry for entry in entries]


def _has_keys(entries: Sequence[Entry]) -> bool:
    return any(entry.type == "invoke" and is_pair(entry.value) and entry.value[0] is not None for entry in entries)


def _has_version(function: str, value: Any) -> bool:
    if not is_pair(value) or not (value[0] is None or type(value[0]) is int):
        return False
    return function in ("read", "write") or (function == "cas" and is_pair(value[1]))


def _extract_version(path: str, entry: Entry, has_keys: bool) -> Entry:
    keyed = entry.value if has_keys else (None, entry.value)
    if is_pair(keyed) and entry.function == "read" and keyed[1] is None:
        return entry._replace(value=keyed)
    if not is_pair(keyed) or not _has_version(entry.function, keyed[1]):
        shape = "[key [version value]]" if has_keys else "[version value]"
        raise InvalidInput(path, entry.line, f":value: expected {shape} of a read, write or cas, got {entry}")
    key, (version, value) = keyed
    return entry._replace(value=(key, value), version=version)
