"""Converts requests that the reference's API server has served, and their writes, into the events that the checker takes.

Such a run lacks nothing, unlike a log. Its clock counts the writes: the write with the index N has the time N, and any other
request lies between two writes.
"""

import json
from collections.abc import Iterable, Sequence
from math import floor
from typing import Any, NamedTuple

from kubeproof.conformance.designs.checker.mapping import DesignMapping
from kubeproof.conformance.designs.checker.preconditions import read_request
from kubeproof.conformance.designs.checker.run import (
    Call,
    CaughtUp,
    Event,
    Period,
    RealVersion,
    Request,
    Rest,
    Sender,
    Traffic,
    list_writes,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.owners import COLLECTOR
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, qualify_resource
from kubeproof.impl.apiserver import messages
from kubeproof.impl.apiserver.authorization.request_info import attributes_of
from kubeproof.impl.apiserver.bodies import PROTOBUF, content_type
from kubeproof.impl.apiserver.schema import parse_protobuf
from kubeproof.impl.apiserver.users import ADMIN

OPERATOR_SENDER = Sender("the operator", is_operator=True)


class Served(NamedTuple):
    """A request with its response, and with the resource of each object that it has written, before and after."""

    sender: Sender
    request: messages.Request
    response: messages.Response
    writes: Sequence[tuple[str, Object | None, Object | None]]


def read_run(run: Iterable[Served | CaughtUp | Rest], mapping: DesignMapping, place: int = 0) -> tuple[list[Event], Traffic]:
    """Return the arguments for `DesignChecker.check`. The writes are numbered from a `place` on, and so is a `Rest`."""
    events: list[Event] = []
    calls: list[Call] = []
    for served in run:
        if not isinstance(served, Served):
            events.append(Rest(place) if isinstance(served, Rest) else served)
            continue
        call = None
        if served.sender.is_operator:
            time = place if served.writes else place - 0.5
            call = read_call(served.request, served.response.code, served.response.body, time, mapping, served.sender)
        if call:
            calls.append(call)
        for resource, before, after in served.writes:
            if call and call.resource == resource:
                request = read_request(call, mapping)
            else:
                verb = attributes_of(served.request, ADMIN).verb
                request = Request(place, served.sender, verb, is_by_collector=served.sender.name == COLLECTOR)
            request = request._replace(place=place, period=Period(place, place))
            events += list_writes(request, *read_versions(resource, before, after, place, mapping))
            place += 1
    return events, Traffic(calls, has_all_reads=True)


def read_versions(
    resource: str, before: Object | None, after: Object | None, place: int, mapping: DesignMapping
) -> tuple[RealVersion | None, RealVersion | None]:
    """Return an object before and after a write, as far as it belongs to a kind. A removal has the final state."""
    old = mapping.read(resource, before, place)
    if old and after is None:
        return old, old.mark_absent(place)
    return old, mapping.read(resource, after, place)


def read_call(
    request: messages.Request, code: int, response: Any, time: float, mapping: DesignMapping, sender: Sender = OPERATOR_SENDER
) -> Call | None:
    """Return a request of the operator, or None if no kind of the design has its resource."""
    target = attributes_of(request, ADMIN)
    resource = qualify_resource(target.resource, target.group)
    if resource not in mapping.by_resource:
        return None
    body = _read_body(request)
    name = target.name or at(response, "metadata", "name") or at(body, "metadata", "name") or ""
    return Call(
        floor(time),
        Period(time, time),
        sender,
        target.verb,
        resource,
        f"{'' if resource == 'namespaces' else target.namespace}/{name}",
        target.subresource,
        request.query,
        body,
        code,
        response,
        content_type(request),
    )


def _read_body(request: messages.Request) -> Any:
    try:
        if request.body and content_type(request) == PROTOBUF:
            return parse_protobuf(request.body, "v1", "DeleteOptions")  # Any other body names its kind.
        return json.loads(request.body or b"{}")
    except ValueError:
        return None
