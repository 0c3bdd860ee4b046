"""Tells the objects of a whole cluster apart that share a uid, so that the rules can check them (objects/uids.py)."""

from collections import defaultdict
from collections.abc import Mapping
from copy import copy
from typing import Any

from kubeproof.conformance.conform.cluster.trace.trace import Change, Trace
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Key

Shared = Mapping[str, list[Change]]
"""By each uid that several objects have had, the first change of each of them."""
_REFERENCES = (("metadata", "ownerReferences"), ("endpoints", "targetRef"), ("spec", "claimRef"))


def find_shared_uids(trace: Trace) -> Shared:
    """Return the uids of objects with different kinds or names, and those that a later object of a name has got again."""
    holders: dict[str, list[Change]] = defaultdict(list)
    created: dict[tuple[str, Key, str], object] = {}
    for change in (*trace.start, *trace.changes):
        if change.new and not change.old:
            identity = change.kind, change.key, uid(change.new)
            time = at(change.new, "metadata", "creationTimestamp")
            # A stale list or a restore brings the same object back.
            if created.get(identity) != time:
                holders[uid(change.new)].append(change)
            created[identity] = time
    return {its_uid: changes for its_uid, changes in holders.items() if len(changes) > 1}


def qualify_uid(shared_uid: str, value: Object) -> str:
    """Return the uid that one of several objects gets instead of theirs. Successive ones of a name keep sharing it."""
    return f"{shared_uid} of {value['kind']} {namespace(value)}/{value['metadata']['name']}"


def separate_uids(trace: Trace, shared: Shared) -> Trace:
    """Return a trace in which objects of different kinds or names have different uids, also where others refer to them."""
    if not shared:
        return trace
    holders = {
        (its_uid, change.new["kind"], change.key): qualify_uid(its_uid, change.new)
        for its_uid, changes in shared.items()
        for change in changes
        if change.new
    }
    by_plural = {
        (uid(change.new), change.kind, change.key): change.new for each in shared.values() for change in each if change.new
    }

    def separate(change: Change) -> Change:
        old, new = [value and _rename(value, holders) for value in (change.old, change.new)]
        return change._replace(old=old, new=new)

    other = copy(trace)
    other.start = [*map(separate, trace.start)]
    other.changes = [*map(separate, trace.changes)]
    other.by_name = defaultdict(list)
    for change in (*other.start, *other.changes):
        other.by_name[change.kind, change.key].append(change)
    other.requests = [
        sent._replace(uid=qualify_uid(sent.uid, value)) if (value := by_plural.get((sent.uid, sent.kind, sent.key))) else sent
        for sent in trace.requests
    ]
    return other


def _rename(value: Object, holders: Mapping[tuple[str, str, Key], str]) -> Object:
    """Return an object in which its own uid, and those in its references, are the new ones of their `holders`."""
    scope = namespace(value)

    def resolve(reference: Object, kind: str) -> Object:
        for within in reference.get("namespace") or scope, "":
            if new := holders.get((reference.get("uid", ""), kind, (within, reference.get("name", "")))):
                return reference | {"uid": new}
        return reference

    def follow(part: Any, path: tuple[str, ...]) -> Any:
        if isinstance(part, list):
            return [follow(item, path) for item in part]
        if not isinstance(part, dict):
            return part
        if not path:
            return resolve(part, part.get("kind", ""))
        return part | {path[0]: follow(part[path[0]], path[1:])} if part.get(path[0]) else part

    for path in _REFERENCES:
        value = follow(value, path)
    return value | {"metadata": resolve(value["metadata"], value["kind"])}
