"""Tells what a write request could have done, had it arrived at another time.

With a resourceVersion, a request can only have the effect that the run shows. Any other one sets all the fields in its body on
whichever version it hits, also if it has found these values in place, or has found no object at all.
"""

from collections import deque
from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from itertools import accumulate, takewhile
from math import inf
from typing import Any

from kubeproof.conformance.designs.checker.mapping import DesignMapping, KindMapping
from kubeproof.conformance.designs.checker.past import Past
from kubeproof.conformance.designs.checker.paths import Path, follow_path, split_pointer
from kubeproof.conformance.designs.checker.preconditions import read_request
from kubeproof.conformance.designs.checker.run import (
    Call,
    Event,
    HiddenWrite,
    RealVersion,
    RealWrite,
    Traffic,
    Unknown,
)
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.models.typed_store.decisions import Precondition, Verb
from kubeproof.models.typed_store.terms import Field

_NEVER_STORED = Unknown("the request has stored nothing", is_external=True)


def list_sent_fields(write: RealWrite, mapping: DesignMapping) -> Iterator[tuple[Field, Set[str] | None]]:
    """Yield what a request would certainly overwrite in another version of its object, as the items of `RealWrite.sent`."""
    call = write.request.call
    if call is None or write.verb is not Verb.UPDATE or write.request.precondition not in (None, Precondition.UID):
        return
    kind = write.new.kind
    of_kind = mapping.by_kind[kind]
    for field in of_kind.paths:
        subresource = "status" if field.is_status and kind.status_subresource else ""
        if field in (*kind.identity, kind.grace) or field.name in ("uid", "deleting") or call.subresource != subresource:
            continue
        if call.verb == "update":
            keys = None
        elif isinstance(call.body, list):
            keys = _find_patched_keys(call, field, of_kind)
        else:
            # A strategic merge patch and an apply may merge lists, and an audit log does not have the type of a patch.
            is_merge_patch = mapping.is_custom(call.resource) and not at(call.body, "kind")
            replaces_lists = is_merge_patch or call.content_type == "application/merge-patch+json"
            keys = _find_merged_keys(call.body, field, of_kind, replaces_lists)
        if keys is None or keys:
            yield field, keys


def _find_merged_keys(patch: Any, field: Field, mapping: KindMapping, replaces_lists: bool) -> Set[str] | None:
    """Return the keys that a merge patch or an apply sets in a field, or None for the whole value."""
    path = mapping.paths[field]
    if _erases(patch, path, replaces_lists):
        return None
    found = follow_path(patch, path)
    if field.key_type is None:
        return None if _has_value(found, field, mapping) else set()
    return set(found if isinstance(found, dict) else mapping.read_field(field, found))


def _has_value(found: Any, field: Field, mapping: KindMapping) -> bool:
    if field.finalizer or field.name == "owner":  # Their lists also have the entries of other clients.
        return bool(mapping.read_field(field, found))
    return found not in (None, [], {})


def _erases(patch: Any, path: Path, replaces_lists: bool) -> bool:
    for step in path:
        if not isinstance(patch, dict) or step not in patch:
            return False
        patch = patch[step]
        if patch is None or (replaces_lists and isinstance(patch, list)):
            return True
    return False


def _find_patched_keys(call: Call, field: Field, mapping: KindMapping) -> Set[str] | None:
    """Return the keys that a JSON patch sets in a field without testing them first, or None for the whole value."""
    path = mapping.paths[field]
    steps = [str(step) for step in takewhile(lambda step: isinstance(step, str | int), path)]
    is_list = isinstance(follow_path(call.response, path), list)
    keys: set[str] = set()
    tested = []
    for operation in call.body:
        pointer = split_pointer(str(at(operation, "path")))
        is_test = at(operation, "op") == "test"
        if pointer == steps[: len(pointer)]:
            return keys if is_test else None  # After such a test, the patch applies only to a version with the same value.
        if len(steps) < len(path) or pointer[: len(steps)] != steps:
            continue
        key = pointer[len(steps)]
        value = at(operation, "value")
        if field.key_type is None:
            if not is_test and _has_value([value], field, mapping):
                return None
        elif is_test:
            tested.append(key)
        elif key not in tested:  # A list is the set of its items. A removal by position does not tell its item.
            keys.update(filter(None, mapping.read_field(field, [value])) if is_list or key == "-" else [key])
    return keys


def insert_idle_calls(events: Sequence[Event], traffic: Traffic) -> Iterator[Event | Call]:
    """Add the write requests that have made no version, each after all the versions that its sender may have known."""
    effective = {event.request.call for event in events if isinstance(event, RealWrite | HiddenWrite)}
    idle = [call for call in traffic.calls if call.is_write and call not in effective]
    waiting = deque(sorted(idle, key=lambda call: call.period.began))
    starts = [_get_start(event) for event in events]
    earliest_from = [*accumulate(reversed(starts), min)][::-1]
    for event, start, earliest in zip(events, starts, earliest_from, strict=True):
        while waiting and start < inf and waiting[0].period.began + traffic.skew < earliest:
            yield waiting.popleft()
        yield event
    yield from waiting


def _get_start(event: Event) -> float:
    """Return when the request for a change was sent, or infinity for any other event."""
    if isinstance(event, RealWrite) and event.changes_nothing is False and event.request.period.began > -inf:
        return event.request.period.began
    return inf


def imagine_write(call: Call, mapping: DesignMapping, past: Past) -> RealWrite | None:
    """Return the write that a request without any effect stands for, or None if it tells nothing about a kind."""
    request = read_request(call, mapping)
    if isinstance(request.precondition, Unknown):
        return None
    if call.verb == "create":
        new = _imagine_object(call, mapping, past) if call.has_missed_target and not call.subresource else None
        return RealWrite(request, Verb.CREATE, None, new) if new else None
    version = None
    if call.verb == "deletecollection":
        kinds = [each for each in mapping.by_resource[call.resource] if call.has_succeeded and call.selects_all(each.kind)]
        version = kinds[0].guess(call.key, _NEVER_STORED) if kinds else None
    elif call.has_succeeded and at(call.response, "kind") not in ("Status", "Scale", "PartialObjectMetadata"):
        version = mapping.read(call.resource, call.response, call.place)
    elif call.has_missed_target and request.precondition is None:
        version = _imagine_target(call, mapping, past)
    verb = Verb.DELETE if call.verb.startswith("delete") else Verb.UPDATE
    return RealWrite(request, verb, version, version) if version else None


def _imagine_object(call: Call, mapping: DesignMapping, past: Past) -> RealVersion | None:
    """Return what a refused creation would have stored.

    Defaults and admission may add whatever the request omits, such as the finalizer of a claim, and may complete its maps and
    lists. So an omission counts only in the metadata, and only if the operator has had to send that value in another creation.
    """
    sent = _read_body(call, mapping) if at(call.body, "metadata", "name") else None
    if sent is None:
        return None
    values = {**sent.values, "uid": _NEVER_STORED}
    supplied = _list_supplied_fields(sent, mapping, past)
    for field, path in mapping.by_kind[sent.kind].paths.items():
        if field is sent.kind.grace or field.name in ("namespace", "deleting"):
            continue
        if field.finalizer or field.name == "owner":
            is_sent = bool(values[field.name])
        else:
            is_sent = isinstance(follow_path(call.body, path), str | int) and not field.is_status
        if not is_sent and not (path[0] == "metadata" and field.name in supplied):
            values[field.name] = _NEVER_STORED
    return replace(sent, values=values)


def _read_body(creation: Call, mapping: DesignMapping) -> RealVersion | None:
    metadata = creation.body["metadata"] | {"namespace": creation.key.partition("/")[0]}
    return mapping.read(creation.resource, creation.body | {"metadata": metadata}, creation.place)


def _list_supplied_fields(like: RealVersion, mapping: DesignMapping, past: Past) -> list[str]:
    """Return the fields that were stored just as the operator has sent them, in its latest creation of the same kind."""
    for write, _ in reversed(past.own_writes.values()):
        call = write.request.call
        if write.new.kind is like.kind and call and call.verb == "create" and not write.old and at(call.body, "metadata"):
            sent = _read_body(call, mapping)
            values = sent.values if sent and sent.kind is like.kind else {}
            return [name for name, value in values.items() if value and value == write.new.values[name]]
    return []


def _imagine_target(call: Call, mapping: DesignMapping, past: Past) -> RealVersion | None:
    """Return any object with the requested name. Whether that would match a selector is known only from a predecessor."""
    for of_kind in mapping.by_resource[call.resource]:
        guess = of_kind.guess(call.key, _NEVER_STORED)
        if guess and (not of_kind.kind.selector or past.has_had_name(guess)):
            return replace(guess, doubt=None)
    return None
