"""Normalizes resource versions and uids, so that the state space stays finite however often objects are written.

The latest state of an object always has the same version, and a new object gets the lowest free number (`is_normalized` in
api.py). A component that caches an older state, or a deleted object, must therefore rename its copy as soon as the change is
made, before its informer delivers it.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import cache
from itertools import count
from typing import Any, TypeVar

from kubeproof.conformance.systems.kubernetes.model.api import FIRST_VERSION, Seen
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.workers import WorkersState, Written
from kubeproof.impl.scheduler.framework import ObjectInfo

State = TypeVar("State")


def outdated(state: State, change: Seen) -> State:
    """The state of a program that has an older state of an object than this one."""
    uid = f'"uid": "{json.loads(change.text)["metadata"]["uid"]}"'
    newest, old = (f'"resourceVersion": "{version}", {uid}' for version in (FIRST_VERSION, FIRST_VERSION - 1))
    return _replaced(state, {newest: old})  # type: ignore[no-any-return]


def gone(state: State, change: Seen) -> State:
    """The state of a program that may still know an object that is gone. Its uid, and a generated name, may be given again."""
    metadata = json.loads(change.text)["metadata"]
    names = {metadata["uid"]: "uid"} | ({metadata["name"]: "name"} if "generateName" in metadata else {})
    text = repr(state)
    number = next(each for each in count(1) if f"gone-{each}-" not in text)
    return _replaced(state, {old: f"gone-{number}-{kind}" for old, kind in names.items()})  # type: ignore[no-any-return]


def aged(workers: WorkersState, resource: Resource) -> WorkersState:
    """Controllers that have one more change of a collection to see. Versions count back from the newest one."""

    def older(written: Written) -> Written:
        return written._replace(version=written.version - 1) if written.resource == resource and not written.uid else written

    versions = tuple([(each, version - (each == resource)) for each, version in workers.versions])
    all_written = [
        each._replace(written=frozenset([(key, tuple(map(older, some))) for key, some in each.written]))
        for each in workers.workers
    ]
    return workers._replace(versions=versions, workers=tuple(all_written))


@cache
def without_old_status(text: str) -> str:
    """The text of an object, without its status if it is an old state of a ReplicaSet.

    Its controller compares the status with what it counts, and its update is rejected, as the version is old.
    """
    if f'"resourceVersion": "{FIRST_VERSION - 1}"' not in text or '"kind": "ReplicaSet"' not in text:
        return text
    value = json.loads(text)
    return json.dumps(value | {"status": {}}, sort_keys=True) if value["kind"] == "ReplicaSet" else text


def _replaced(value: Any, names: dict[str, str]) -> Any:
    """A value in which texts are replaced wherever they occur."""

    def replaced(text: str) -> str:
        for old, new in names.items():
            text = text.replace(old, new)
        return text

    return changed(value, replaced)


def changed(value: Any, change: Callable[[str], str]) -> Any:
    """A value in which all texts are changed. What does not change stays the same object."""
    if isinstance(value, str):
        return change(value)
    if isinstance(value, ObjectInfo):
        text = json.dumps(value.object, sort_keys=True)
        new_text = change(text)
        return value if new_text == text else type(value)(json.loads(new_text))
    if isinstance(value, tuple):
        parts = [changed(each, change) for each in value]
        if all(new is old for new, old in zip(parts, value, strict=True)):
            return value
        return type(value)(*parts) if hasattr(value, "_fields") else tuple(parts)
    if isinstance(value, frozenset):
        return frozenset([changed(each, change) for each in value])
    return value
