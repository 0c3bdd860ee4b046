"""Turns what an in-process API server has observed into calls, for `kubeproof conform`.

Such a *journal* is complete, unlike an audit log. It has each change of the store, and each write request of the component under
test. Changes by others become calls that show the resulting object, so that nothing about them has to be inferred.
"""

import json
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.effects import is_final
from kubeproof.conformance.systems.kubernetes.objects.validity import find_type
from kubeproof.conformance.systems.kubernetes.objects.writes import Served, Write
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import decode_body
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import parse_path
from kubeproof.impl.apiserver.bodies import PROTOBUF, content_type
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import NotDecodable, decode, parse_protobuf
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.kinds import BY_NAME
from kubeproof.impl.release import Release

STRATEGIES = {(kind.api_version, kind.name): kind.strategy for kind in KINDS}
"""They convert stored objects into what clients see."""
TICK_S = 1e-5
"""Calls are at least so far apart, so that their times have the order of the journal."""
FAILED = 499
"""Replaces the codes of server errors. These leave the outcome open, but a journal has it."""
POSTPONED = 429
"""The code of a request that a fault has held back, and that is served later. Its sync goes on then, as after a retry."""


def list_calls(journal: Sequence[Write | Served], release: Release) -> list[Call]:
    """Return the calls of a journal, each with the index of its entry as its place. A request follows its changes there."""
    calls: list[Call] = []
    by_request: dict[int, Call] = {}
    for place, entry in enumerate(journal):
        if isinstance(entry, Write):
            calls += _convert_change(place, entry)
            continue
        call = _convert_request(place, entry, release)
        if postponed := by_request.get(id(entry.request)):
            postponed.code = POSTPONED
        by_request[id(entry.request)] = call
        first = len(calls)
        while first and calls[first - 1].place >= place - entry.changes:
            first -= 1
        calls[first:] = _merge(call, calls[first:])
    time = 0.0
    for call in calls:
        call.began = max(call.began, time + TICK_S)
        time = call.ended = call.began + TICK_S
    _add_stalls(calls, journal)
    return calls


def _add_stalls(calls: Sequence[Call], journal: Sequence[Write | Served]) -> None:
    """Translate the undelivered revisions of each request into the times of the calls that have made them."""
    changes = {entry.revision: (place, entry) for place, entry in enumerate(journal) if isinstance(entry, Write)}
    for call in calls:
        if isinstance(served := journal[call.place], Served):
            call.stalls = {
                _find_resource(write): next(later.began for later in calls if later.place >= place)
                for place, write in filter(None, map(changes.get, served.undelivered))
            }


def _merge(call: Call, changes: Iterable[Call]) -> list[Call]:
    """Return a request with its changes, except for those that it shows itself. Admission writes a quota before the object."""
    if not call.is_accepted or not call.key.name:
        return [call, *changes]
    return [*[change for change in changes if (change.resource, change.key) != (call.resource, call.key)], call]


def _convert_change(place: int, write: Write) -> Iterator[Call]:
    value = write.value
    if strategy := STRATEGIES.get((value["apiVersion"], value["kind"])):
        value = strategy.served(value)
    method = "POST" if write.creates else "PUT"
    body = None
    if write.new is None:
        method = "DELETE"
        body = {"gracePeriodSeconds": 0}
        metadata = {name: field for name, field in value["metadata"].items() if name != "deletionTimestamp"}
        value = value | {"metadata": metadata | {"resourceVersion": str(write.revision)}}
    elif is_final(value):
        return  # The same request goes on to remove the object.
    yield Call(place, "", method, _find_resource(write), key_of(write.value), "", body, 200, _strip(value), write.time, 0)


def _find_resource(write: Write) -> Resource:
    version = write.value["apiVersion"]
    if kind := BY_NAME.get((version, write.value["kind"])):
        return kind.resource
    return Resource(f"/apis/{version}", write.kind.partition(".")[0])


def _convert_request(place: int, served: Served, release: Release) -> Call:
    request = served.request
    resource, key = parse_path(request.path)
    subresource = request.path.removeprefix(resource.path(*key)).removeprefix("/")
    response = served.response.body if isinstance(served.response.body, dict) else {}
    if request.method == "POST" and not key.name:
        key = key._replace(name=response.get("metadata", {}).get("name", ""))
    return Call(
        place=place,
        sender=served.actor,
        method=request.method,
        resource=resource,
        key=key,
        subresource=subresource,
        body=_read_body(request, resource.plural, subresource),
        code=min(served.response.code, FAILED),
        response=_strip(response),
        began=served.time,
        ended=0,
        release=release,
        process=served.process,
    )


def _read_body(request: Request, plural: str, subresource: str) -> Any:
    """Return a body as an audit log would have it, or None if an API server cannot decode it."""
    try:
        if content_type(request) == PROTOBUF:
            value = parse_protobuf(request.body, "v1", "DeleteOptions")
            # Protobuf has the empty fields that JSON omits, and these would not get their defaults.
            value, _ = decode(value, value["apiVersion"], value["kind"])
        else:
            value = json.loads(request.body or b"{}")
        if request.method == "POST" and not subresource:
            value, _ = decode(value, *find_type(plural, value))
    except ValueError, NotDecodable:
        return None
    return decode_body(request._replace(body=json.dumps(value).encode()))


def _strip(value: Object) -> Object:
    """Return an object without managedFields, which the caches of controllers drop, too."""
    return value | {"metadata": {name: field for name, field in value.get("metadata", {}).items() if name != "managedFields"}}
