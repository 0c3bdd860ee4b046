"""Metadata: what the server sets, and what clients may write (apimachinery, pkg/api/validation/objectmeta.go)."""

import re
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from random import Random
from typing import Any

from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.names import annotation_problems, finalizer_problems, is_qualified, label_problems, not_qualified
from kubeproof.impl.apiserver.strategy import Object, Strategy

GENERATED = "bcdfghjklmnpqrstvwxz2456789"
"""The characters of generated names: no vowels, and nothing that looks like something else."""
PREFIX_MAX = 58
IMMUTABLE = ("name", "namespace", "uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds")


def generated_name(prefix: str, random: Random) -> str:
    """A name that begins with the prefix."""
    return prefix[:PREFIX_MAX] + "".join(random.choice(GENERATED) for _ in range(5))


def new_uid(random: Random) -> str:
    """A random UUID (version 4)."""
    number = random.getrandbits(128) & ~(0xF000 << 64) & ~(0xC000 << 48) | 4 << 76 | 2 << 62
    text = f"{number:032x}"
    return "-".join((text[:8], text[8:12], text[12:16], text[16:20], text[20:]))


def later(time: str, seconds: int) -> str:
    """A time of metadata, moved by some seconds."""
    return (datetime.fromisoformat(time) + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%SZ")


def wipe(value: Object) -> None:
    """Drop what only the server sets. (A PUT or an apply that creates an object keeps it.)"""
    for field in ("deletionTimestamp", "deletionGracePeriodSeconds", "selfLink"):
        value["metadata"].pop(field, None)


def begin(value: Object, strategy: Strategy, now: str, random: Random) -> None:
    """Set what the server alone decides about a new object."""
    metadata = value["metadata"]
    if not metadata.get("name") and metadata.get("generateName"):
        metadata["name"] = generated_name(metadata["generateName"], random)
    metadata["uid"], metadata["creationTimestamp"] = new_uid(random), now
    if strategy.keeps_generation:
        metadata["generation"] = 1


def carry_over(value: Object, old: Object, *, is_new_generation: bool) -> None:
    """Keep of the old object what an update does not set, and count its generations."""
    metadata, before = value["metadata"], old["metadata"]
    for field in ("uid", "deletionGracePeriodSeconds"):
        if not metadata.get(field) and field in before:
            metadata[field] = before[field]
    for field in ("creationTimestamp", "deletionTimestamp", "generation"):
        if field in before:
            metadata[field] = before[field]
        elif field != "deletionTimestamp":
            metadata.pop(field, None)
    if is_new_generation:
        metadata["generation"] = before.get("generation", 0) + 1


def without_duplicate_owners(value: Object) -> str:
    """Remove owner references that are there twice. Returns a warning if there are any."""
    owners = value["metadata"].get("ownerReferences") or []
    unique = [owner for number, owner in enumerate(owners) if owner not in owners[:number]]
    if len(unique) == len(owners):
        return ""
    value["metadata"]["ownerReferences"] = unique
    twice = ", ".join(dict.fromkeys(owner["uid"] for number, owner in enumerate(owners) if owner in owners[:number]))
    return f".metadata.ownerReferences contains duplicate entries; duplicate UID(s) observed: {twice}"


def validated(value: Object, old: Object | None, strategy: Strategy) -> Iterator[Cause]:
    """Problems with an object's metadata, or with their change."""
    metadata = value["metadata"]
    name, prefix = metadata.get("name") or "", metadata.get("generateName") or ""
    # As in Kubernetes (maskTrailingDash), the whole prefix must be a name, though only its beginning is used.
    if prefix and (problem := strategy.name_format.problem(re.sub(".-$", "a", prefix))):
        yield invalid_value("metadata.generateName", prefix, problem)
    if not name:
        yield required("metadata.name", "name or generateName is required")
    elif old is None and (problem := strategy.name_format.problem(name)):
        yield invalid_value("metadata.name", name, problem)
    if metadata.get("generation", 0) < 0:
        yield invalid_value("metadata.generation", metadata["generation"], "must be greater than or equal to 0")
    yield from label_problems(metadata.get("labels") or {}, "metadata.labels")
    yield from annotation_problems(metadata.get("annotations") or {}, "metadata.annotations")
    yield from _owners(metadata.get("ownerReferences") or [])
    finalizers = metadata.get("finalizers") or []
    if strategy.needs_finalizer_domains:
        yield from finalizer_problems(finalizers, "metadata.finalizers", "{field}[{number}]")
    else:
        yield from (not_qualified("metadata.finalizers", each) for each in finalizers if not is_qualified(each))
    if {"orphan", "foregroundDeletion"} <= set(finalizers):
        yield invalid_value("metadata.finalizers", finalizers, "orphan and foregroundDeletion cannot be both set")
    if old is not None:
        yield from _changed(metadata, old["metadata"])


def _changed(metadata: Mapping[str, Any], before: Mapping[str, Any]) -> Iterator[Cause]:
    for field in IMMUTABLE:
        if metadata.get(field) != before.get(field):
            yield invalid_value(f"metadata.{field}", metadata.get(field), "field is immutable")
    new = set(metadata.get("finalizers") or ()) - set(before.get("finalizers") or ())
    if new and before.get("deletionTimestamp"):
        message = f"no new finalizers can be added if the object is being deleted, found new finalizers {sorted(new)}"
        yield forbidden_field("metadata.finalizers", message)


def _owners(owners: Sequence[Mapping[str, Any]]) -> Iterator[Cause]:
    field = "metadata.ownerReferences"
    for owner in owners:
        group, slash, version = (owner.get("apiVersion") or "").rpartition("/")
        if not version or "/" in group or (slash and not group):
            yield invalid_value(f"{field}.apiVersion", owner.get("apiVersion"), "version must not be empty")
        for name in ("kind", "name", "uid"):
            if not owner.get(name):
                yield invalid_value(f"{field}.{name}", owner.get(name), "must not be empty")
        if (owner.get("apiVersion"), owner.get("kind")) == ("v1", "Event"):
            yield invalid_value(field, owner, "/v1, Kind=Event is disallowed from being an owner")
    if sum(bool(owner.get("controller")) for owner in owners) > 1:
        yield invalid_value(field, owners, "Only one reference can have Controller set to true")
