"""Parses a snapshot into lists of objects, each with the revision at which it was current."""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import pairwise
from math import inf
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.run.reading.ndjson import join_chunks
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding.trace_keys import Outlines, note_stored
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed, read_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_dumps import UnusualYaml, parse_dump
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import REDUCED
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import guess_resource
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import COMPONENT_LEASES
from kubeproof.conformance.systems.kubernetes.logs.snapshots.detection import is_transcript, is_yaml
from kubeproof.conformance.systems.kubernetes.logs.snapshots.quoting import find_quoted
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import RecordedList
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.write_validation.calls import read_revision
from kubeproof.impl.apiserver.schema import type_of
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.controllers.kinds import BY_NAME

UNUSED = ("Secret", "ConfigMap", "Event", "Lease")
"""Audit policies omit the content of the first two, and no sync reads the others. Only their revisions count."""
SCREENED_ITEMS = 200
"""So many objects of a list are searched for unknown keys, and then those with a new structure."""
REDACTED = b"***HIDDEN***"
"""The support bundles of troubleshoot.sh have this in place of confidential values."""
_TYPES = {kind.resource.plural: name for name, kind in BY_NAME.items() if kind.resource.group_version.endswith(name[0])}
_REQUEST = re.compile(rb"^GET (\S+)", re.MULTILINE)
_COLLECTION = re.compile(r"(?P<group>/api/v1|/apis/[\w.-]+/\w+)(?:/namespaces/(?P<namespace>[\w-]+))?/(?P<plural>\w+)")
_SECOND_OBJECT = re.compile(rb"\napiVersion: (?<!---\napiVersion: )")


@dataclass(slots=True)
class ObjectList:
    """Objects of one collection, which were all current at one revision. That is `revision` or a later one."""

    resource: Resource
    revision: int
    is_list: bool
    """Whether they were listed, and not read by their names."""
    objects: dict[Key, Object] = field(default_factory=dict)
    scope: str | None = None
    """The namespace, or "" for all, of which it is known to have every object. Its revision is then exact."""
    time: float = -inf
    """A time before it was taken: the last renewal of a Lease that precedes it."""


class Snapshot(NamedTuple):
    """The lists in a dump, or one recorded list."""

    path: str
    lists: list[ObjectList]
    is_redacted: bool = False
    is_reduced: bool = False


def read_snapshot(recording: Recording, limits: Limits) -> Snapshot:
    """Read a dump. Raises InvalidInput."""
    path = recording.path
    text = join_chunks(path, recording.blocks)
    if is_transcript(text):
        return Snapshot(path, [*_read_transcript(path, text, limits)], is_redacted=REDACTED in text)
    lists = [listed for document in _parse(path, text, limits) for listed in _split(path, document)]
    return Snapshot(path, lists, is_redacted=REDACTED in text)


def decode_recorded(path: str, recorded: RecordedList) -> Snapshot:
    """Return a recorded list as a snapshot."""
    listing = recorded.listing
    api_version, kind = _TYPES[listing.resource]
    listed = ObjectList(BY_NAME[api_version, kind].resource, listing.at, is_list=recorded.scope is not None, scope=recorded.scope)
    for item in recorded.items:
        value = _normalize(msgspec.json.decode(item.content), api_version, kind)
        if _find_problem(value):
            return Snapshot(path, [])
        listed.objects[key_of(value)] = value
    is_reduced = any(item.form == REDUCED for item in recorded.items)
    return Snapshot(path, [listed], is_reduced=is_reduced)


def _read_transcript(path: str, text: bytes, limits: Limits) -> Iterator[ObjectList]:
    """Yield the list that follows each request. One that has failed has none, and one with a query may be partial."""
    time = -inf
    for request, following in pairwise([*_REQUEST.finditer(text), None]):
        assert request
        limits.check()
        response = text[request.end() : following.start() if following else None].strip()
        if not response:
            continue
        try:
            document = msgspec.json.decode(response, type=dict)
        except (ValueError, RecursionError, msgspec.DecodeError) as error:
            line = text.count(b"\n", 0, request.end()) + 2
            raise InvalidInput(path, line, "expected a list in JSON, got a truncated or edited one") from error
        lists = [*_split(path, document)]
        whole = _COLLECTION.fullmatch(request[1].decode(errors="replace"))
        if whole and "items" in document and read_revision(document) and not at(document, "metadata", "continue"):
            resource = Resource(whole["group"], whole["plural"])
            if not document["items"]:
                lists = [ObjectList(resource, read_revision(document), is_list=True)]
            for listed in lists:
                if listed.resource == resource and len(listed.objects) == len(document["items"] or ()):
                    listed.scope = whole["namespace"] or ""
        for listed in lists:
            listed.is_list = listed.scope is not None
            listed.time = time
        yield from lists
        time = max([time, *map(_read_renewal, document.get("items") or ())])


def _read_renewal(item: object) -> float:
    """Return when a Lease of the control plane was renewed. The clocks of other machines may differ from that of the logs."""
    renewed = at(item, "spec", "renewTime")
    if isinstance(renewed, str) and f"{at(item, 'metadata', 'namespace')}/{at(item, 'metadata', 'name')}" in COMPONENT_LEASES:
        with suppress(ValueError):
            return seconds(renewed)
    return -inf


def _parse(path: str, text: bytes, limits: Limits) -> Iterable[Any]:
    """Return the documents of a text. The general reader is slow, but takes any style, and names the line of an error."""
    with suppress(UnusualYaml, ValueError, RecursionError):
        if not is_yaml(text):
            return [msgspec.json.decode(part) for part in re.split(rb"\n(?=\{)", text) if part.strip()]
        # The outputs of several commands follow each other without a separator.
        separated = _SECOND_OBJECT.sub(b"\n---\napiVersion: ", text) if text.lstrip().startswith(b"apiVersion: ") else text
        return parse_dump(separated.decode(), limits.check)
    return [document.value for document in read_documents(Printed(path, text), limits)]


def _split(path: str, document: Any) -> Iterator[ObjectList]:
    """Yield the objects of a document by their kinds. Those that were never stored, such as manifests, are omitted."""
    if isinstance(document, list):
        document = {"items": document}
    if not isinstance(document, dict):
        raise InvalidInput(path, None, "expected an object or a list of objects, got a scalar")
    is_list = "items" in document
    if is_list and "apiVersion" in document and "kind" not in document:
        raise InvalidInput(path, None, "kind: expected List after the items, got the end of a truncated file")
    items = (document["items"] or []) if is_list else [document]
    if not isinstance(items, list):
        raise InvalidInput(path, None, "items: expected a list of objects")
    is_whole = is_list and not at(document, "metadata", "continue")
    lists: dict[Resource, ObjectList] = {}
    reached = read_revision(document)
    kind = str(document.get("kind", "")).removesuffix("List")
    time = -inf
    outlines = Outlines()
    for index, item in enumerate(items):
        if index < SCREENED_ITEMS or outlines.admit(_encode(item)):
            note_stored((path, None), item, str(document.get("apiVersion")), kind)
        if not (revision := read_revision(item)):
            if isinstance(at(item, "metadata", "resourceVersion"), int | float):
                problem = "metadata.resourceVersion: expected a number in quotes"
                raise InvalidInput(path, None, f"items[{index}].{problem}" if is_list else problem)
            continue
        value = _normalize(item, document.get("apiVersion"), kind)
        if value["kind"] not in UNUSED:
            if problem := _find_problem(value):
                raise InvalidInput(path, None, f"items[{index}].{problem}" if is_list else problem)
            resource = _find_resource(value["apiVersion"], value["kind"])
            # kubectl lists one kind after the other, so none is older than the objects before it.
            listed = lists.setdefault(resource, ObjectList(resource, reached, is_whole, time=time))
            listed.objects[key_of(value)] = value
            listed.revision = max(listed.revision, revision)
        reached = max(reached, revision)
        time = max(time, _read_renewal(item))
    yield from lists.values()


def _encode(item: object) -> bytes:
    try:
        return msgspec.json.encode(item)
    except TypeError, ValueError:  # YAML allows keys and texts that JSON does not.
        return ascii(item).encode()


def _normalize(item: Object, api_version: object, kind: str) -> Object:
    """Return an item with its type, and without managedFields, which the caches of controllers drop, too."""
    item["metadata"].pop("managedFields", None)
    return {"apiVersion": api_version, "kind": kind} | item


def _find_problem(value: Object) -> str:
    """Return what an object lacks to be identified, a wrongly quoted value, or "". The engine validates the rest if needed."""
    for path in (("apiVersion",), ("kind",), ("metadata", "name"), ("metadata", "uid"), ("metadata", "creationTimestamp")):
        text = at(value, *path)
        if not text or not isinstance(text, str):
            return f"{'.'.join(path)}: expected a text"
    if not isinstance(value["metadata"].get("namespace", ""), str):
        return "metadata.namespace: expected a text"
    try:
        seconds(value["metadata"]["creationTimestamp"])
    except ValueError:
        return "metadata.creationTimestamp: expected a time"
    type_ = type_of(value["apiVersion"], value["kind"]) if (value["apiVersion"], value["kind"]) in BY_NAME else None
    return find_quoted(value, type_).removeprefix(".") if type_ else ""


@lru_cache
def _find_resource(api_version: str, kind: str) -> Resource:
    prefix = "/apis" if "/" in api_version else "/api"
    known = BY_NAME.get((api_version, kind))
    return Resource(f"{prefix}/{api_version}", known.resource.plural if known else guess_resource(kind, ""))
