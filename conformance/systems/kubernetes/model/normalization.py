"""Normalizes resource versions and uids, so that the state space stays finite however often objects are written.

The latest state of an object always has the same version, and a new object gets the lowest free number (`is_normalized` in
api.py). A component that caches an older state, or a deleted object, must therefore rename its copy as soon as the change is
made, before its informer delivers it.
"""

import json
from collections.abc import Callable
from functools import cache
from itertools import count
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.api import FIRST_VERSION, Seen
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.workers import WorkersState, Written
from kubeproof.impl.scheduler.framework import ObjectInfo


def mark_copies_stale[State](state: State, change: Seen) -> State:
    """Give the stale version to all copies that a component has of an object that has just changed."""
    uid = f'"uid": "{json.loads(change.text)["metadata"]["uid"]}"'
    latest, stale = (f'"resourceVersion": "{version}", {uid}' for version in (FIRST_VERSION, FIRST_VERSION - 1))
    return _replace_everywhere(state, {latest: stale})  # type: ignore[no-any-return]


def rename_deleted[State](state: State, change: Seen) -> State:
    """Rename a component's copies of a deleted object, so that a new object can reuse its UID and generated name."""
    metadata = json.loads(change.text)["metadata"]
    names = {metadata["uid"]: "uid"} | ({metadata["name"]: "name"} if "generateName" in metadata else {})
    text = repr(state)
    number = next(free for free in count(1) if f"gone-{free}-" not in text)
    return _replace_everywhere(state, {old: f"gone-{number}-{kind}" for old, kind in names.items()})  # type: ignore[no-any-return]


def age_versions(workers: WorkersState, resource: Resource) -> WorkersState:
    """Decrement the versions that controllers hold of a collection that has just changed. They count back from the latest."""

    def age(written: Written) -> Written:
        return written._replace(version=written.version - 1) if written.resource == resource and not written.uid else written

    versions = tuple([(watched, version - 1 if watched == resource else version) for watched, version in workers.versions])
    aged_workers = [
        worker._replace(written=frozenset([(key, tuple(map(age, writes))) for key, writes in worker.written]))
        for worker in workers.workers
    ]
    return workers._replace(versions=versions, workers=tuple(aged_workers))


@cache
def drop_stale_status(text: str) -> str:
    """Remove the status from the JSON text of a stale ReplicaSet. Return any other text unchanged.

    That status cannot matter: the controller only uses it to decide on a status update, which fails for a stale version.
    """
    if f'"resourceVersion": "{FIRST_VERSION - 1}"' not in text or '"kind": "ReplicaSet"' not in text:
        return text
    value = json.loads(text)
    return json.dumps(value | {"status": {}}, sort_keys=True) if value["kind"] == "ReplicaSet" else text


def _replace_everywhere(value: Any, names: dict[str, str]) -> Any:
    """Replace substrings in all strings of a nested value."""

    def replace_names(text: str) -> str:
        for old, new in names.items():
            text = text.replace(old, new)
        return text

    return map_strings(value, replace_names)


def map_strings(value: Any, change: Callable[[str], str]) -> Any:
    """Apply a function to all strings of a nested value. Unchanged tuples and objects keep their identity."""
    if isinstance(value, str):
        return change(value)
    if isinstance(value, ObjectInfo):
        text = json.dumps(value.object, sort_keys=True)
        new_text = change(text)
        return value if new_text == text else type(value)(json.loads(new_text))
    if isinstance(value, tuple):
        parts = [map_strings(part, change) for part in value]
        if all(new is old for new, old in zip(parts, value, strict=True)):
            return value
        return type(value)(*parts) if hasattr(value, "_fields") else tuple(parts)
    if isinstance(value, frozenset):
        return frozenset([map_strings(part, change) for part in value])
    return value
