"""Runs one sync of the reference against the logged requests, for search.py and omissions.py.

Each write of the reference must be among the next logged ones, and gets the logged response. The sync stops at the first that is
not, since a real one can be interrupted anywhere. Many logs omit reads and rejected writes, so the recorded versions respond to
these.
"""

from collections.abc import Callable
from contextlib import suppress
from math import inf
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache, Omission
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_write, decode_body
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.versions import ANY_REVISION, make_stand_in
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Failed
from kubeproof.impl.client.requests import (
    DEFINITIONS,
    DEPLOYMENTS,
    NAMESPACES,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    STATEFUL_SETS,
    Object,
    Resource,
    collection_of,
)
from kubeproof.impl.client.view import Key, by_namespace
from kubeproof.impl.controllers.batches import NAMESPACE_TERMINATING
from kubeproof.impl.controllers.kinds import STORED

MOST_REQUESTS = 5000
"""No sync sends more, unless malformed objects make it loop."""
SCALABLE = (DEPLOYMENTS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS)
FAILURE = {"kind": "Status", "message": "rejected"}
TERMINATING = Response(403, FAILURE | {"details": {"causes": [{"reason": NAMESPACE_TERMINATING}]}})


class Sync(NamedTuple):
    """The logged writes that a sync has sent, and its first write that is not logged."""

    calls: list[Call]
    extra: Request | None = None


def run_sync(subject: Subject, attempt: Attempt, omitted: frozenset[Omission], horizon: float = inf) -> Sync:
    """Run the reference on a cache that lacks some versions."""
    cache = attempt.view
    pending = [*attempt.calls]
    cache.reset(omitted, pending, horizon)
    sent: list[Call] = []
    extra = _drive(subject, attempt, lambda request: _write(subject, cache, request, pending, sent))
    # The syncs of one key do not overlap. So what began after a foreign write had ended belongs to a later one.
    return Sync([call for call in sent if not pending or call is attempt.calls[0] or call.began < pending[0].ended], extra)


def list_counterparts(
    subject: Subject, attempt: Attempt, call: Call, omitted: frozenset[Omission], horizon: float
) -> list[Request]:
    """Return what a sync sends in place of one logged write, whether or not its other writes agree with the log."""
    cache = attempt.view
    pending = [*attempt.calls]
    cache.reset(omitted, pending, horizon)
    counterparts: list[Request] = []

    def respond(request: Request) -> Response | None:
        cache.writes += 1
        body = decode_body(request)
        logged = next((other for other in pending if _has_same_target(other, request, body)), None)
        if logged is call:
            counterparts.append(request)
            # Objects with generated names share their path, so any of a batch may be the logged one.
            return accept_write(request, body) if call.method == "POST" and not call.subresource else None
        if counterparts:
            return None
        if logged:
            pending.remove(logged)
            cache.time = max(cache.time, min(logged.ended, call.began))
            return _respond(logged, cache)
        return _reject(cache, request, body, call.began) or accept_write(request, body)

    _drive(subject, attempt, respond)
    return counterparts


def _has_same_target(call: Call, request: Request, body: Any) -> bool:
    if call.method != request.method or call.path != request.path:
        return False
    if call.method == "PUT":
        if at(body, "metadata", "resourceVersion") == ANY_REVISION:
            return call.base > 0
        return read_revision(body) == call.base
    return call.method != "POST" or at(body, "metadata", "name") == at(call.body, "metadata", "name")


def accept_write(request: Request, body: Any) -> Response:
    """Return a response to a write that only the reference has sent."""
    if request.method == "PUT":
        return Response(200, body)
    resource, key = parse_path(request.path)
    key = key._replace(name=key.name or at(body, "metadata", "name"))
    return Response(200, make_stand_in(Call(0, "", request.method, resource, key, "", body, 200, None, 0, 0)))


def _drive(subject: Subject, attempt: Attempt, respond: Callable[[Request], Response | None]) -> Request | None:
    """Run a sync up to the first write that gets no response, and return that."""
    response = None
    with suppress(StopIteration, Failed):
        steps = subject.start(attempt)
        for _ in range(MOST_REQUESTS):
            request = steps.send(response)
            if not isinstance(request, Request):
                response = None
            elif request.method == "GET":
                response = _read(attempt.view, request.path)
            elif (response := respond(request)) is None:
                return request
    return None


def parse_path(path: str) -> tuple[Resource, Key]:
    """Return the collection and the object of a path. The name is empty for a collection."""
    resource, namespace = collection_of(path)
    name = path.removeprefix(resource.path(namespace)).removeprefix("/").partition("/")[0]
    return resource, Key(namespace, name)


def _write(subject: Subject, cache: Cache, request: Request, pending: list[Call], sent: list[Call]) -> Response | None:
    """Move the logged write that equals a request from `pending` to `sent`, and return its response."""
    cache.writes += 1
    body = decode_body(request)
    for call in pending:
        is_alike = call.method == request.method and call.path == request.path
        if is_alike and not any(compare_write(call, body, cache.store, subject.ignored)):
            pending.remove(call)
            sent.append(call)
            while pending and _is_retry(sent[-1], pending[0]):
                sent.append(pending.pop(0))
            cache.time = max(cache.time, sent[-1].ended)
            return _respond(sent[-1], cache)
        if call.method == "PUT" and call.subresource == "status":
            break  # No write is concurrent with that of the status.
    if cache.loses_requests and request.method in ("POST", "DELETE") and collection_of(request.path)[0] == PODS:
        return Response(503, FAILURE)
    return _reject(cache, request, body, pending[0].began) if pending else None


def _is_retry(call: Call, following: Call) -> bool:
    is_retried = call.code == 429 or (call.code == 409 and call.method == "PUT")
    return is_retried and following.path == call.path and following.body == call.body


def _respond(call: Call, cache: Cache) -> Response:
    if not call.is_accepted:
        return Response(max(call.code, 400), FAILURE | (call.response or {}))
    if call.response:
        return Response(call.code, call.response)
    recent = cache.store.list_recent(call.resource, call.key, call.began, call.ended)
    if value := next((version.value for version in recent if version.value), None):
        return Response(call.code, value)
    if call.method != "DELETE":
        cache.note_lack(f"the logs lack the responses to writes of {call.resource.plural}")
    return Response(call.code, make_stand_in(call))


def _reject(cache: Cache, request: Request, body: Any, time: float) -> Response | None:
    """Return the error with which an API server may have rejected a write that is not logged, or None."""
    resource, key = parse_path(request.path)
    store = cache.store
    if request.method == "POST" and not key.name:
        namespace = store.list_recent(NAMESPACES, Key("", key.namespace), time, time)
        if namespace and namespace[0].value and "deletionTimestamp" in namespace[0].value["metadata"]:
            return TERMINATING
        recent = store.list_recent(resource, key._replace(name=body["metadata"].get("name", "")), time, time)
        return Response(409, FAILURE) if any(version.value for version in recent) else None
    recent = store.list_recent(resource, key, time, time)
    if not recent:
        return None
    if recent[0].value is None and not recent[0].lack:
        return Response(404, FAILURE)
    base = read_revision(body, "preconditions" if request.method == "DELETE" else "metadata")
    return Response(409, FAILURE) if 0 < base < recent[0].low else None


def _read(cache: Cache, path: str) -> Response:
    if path.count("/") <= (2 if path.startswith("/api/") else 3):
        return _discover(cache, path)
    resource, key = parse_path(path)
    if not key.name:
        return Response(
            200, {"items": cache.select(resource, by_namespace, key.namespace) if key.namespace else cache.all(resource)}
        )
    value = cache.reread(resource, key)
    if value and path != resource.path(*key) and resource not in SCALABLE:
        value = _read_custom_scale(cache, resource, value)
    return Response(200, value) if value else Response(404, FAILURE)


def _read_custom_scale(cache: Cache, resource: Resource, value: Object) -> Object | None:
    """Return the scale of a custom resource, or None if it has none. Without its definition, the usual field is taken."""
    *_, group, version = resource.group_version.split("/")
    for served in items(cache.get(DEFINITIONS, Key("", f"{resource.plural}.{group}")), "spec", "versions"):
        if served["name"] == version:
            path = at(served, "subresources", "scale", "specReplicasPath")
            return value | {"spec": {"replicas": at(value, *path.split(".")[1:]) or 0}} if path else None
    return value


def _discover(cache: Cache, path: str) -> Response:
    """Respond with the kinds of an API group that the recording has. Any custom kind may have a scale."""
    is_custom = all(kind.resource.group_version != path for kind in STORED)
    if is_custom:
        cache.note_lack(f"the logs lack the definitions of {path}")
    served = []
    for (_, kind), (resource, is_namespaced) in cache.store.kinds.items():
        if resource.group_version != path:
            continue
        served.append({"kind": kind, "name": resource.plural, "namespaced": is_namespaced})
        if is_custom or resource in SCALABLE:
            served.append({"kind": "Scale", "name": f"{resource.plural}/scale", "namespaced": is_namespaced})
    return Response(200, {"resources": served})
