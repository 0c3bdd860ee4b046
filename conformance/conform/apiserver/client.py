"""A client of the test: it sends one request at a time to any of the servers, and records each in the journal.

A failure is an outcome like any other, so nothing is raised or retried here. A request without a response is recorded as a
timeout, of which the rules assume that it may still take effect at any time.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import reduce
from threading import Event
from typing import Any, NamedTuple, Self
from urllib.parse import urlencode

import msgspec

from kubeproof.conformance.conform.apiserver.journal import REQUEST, Entry, Journal
from kubeproof.conformance.conform.apiserver.resources import Resource
from kubeproof.conformance.record.kubernetes import client as http
from kubeproof.conformance.record.kubernetes.cleanup import JSON
from kubeproof.conformance.record.kubernetes.kubeconfig import Access
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.operations import PATCHES
from kubeproof.impl.client.requests import Object

NO_RESPONSE = 504
WRITE_METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "deletecollection": "DELETE"}
IDENTITY = ("name", "namespace", "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "finalizers")
"""What the journal keeps of the metadata of others' objects, since the rules order changes by it."""


class Stopped(Exception):
    """The test has ended before a client's next write."""


class Address(NamedTuple):
    """An object, or without a name a collection."""

    resource: Resource
    namespace: str = ""
    name: str = ""

    @property
    def key(self) -> str:
        return f"{self.namespace}/{self.name}" if self.name else ""

    @property
    def collection(self) -> Address:
        return self._replace(name="")


class Request(NamedTuple):
    """A request, with the verb that an audit log would give it."""

    verb: str
    address: Address
    query: Mapping[str, str] = {}
    body: Any = None
    content_type: str = "application/json"
    subresource: str = ""

    @property
    def path_name(self) -> str:
        """The name in the path. A creation and a deletion by a selector go to the collection, even if they mean one object."""
        return "" if self.verb in ("create", "deletecollection") and not self.subresource else self.address.name

    @property
    def uri(self) -> str:
        resource, namespace, name = self.address
        prefix = "watch" if self.verb == "watch" and name else ""
        path = resource.format_path(namespace, self.path_name, self.subresource, prefix)
        return f"{path}?{urlencode(self.query)}" if self.query else path

    def add_query(self, query: Mapping[str, str]) -> Request:
        """Return the request with further options."""
        return self._replace(query={**self.query, **query})


class Response(NamedTuple):
    """The status and the body of a response, and the entry that has recorded it."""

    code: int
    body: Object
    entry: Entry

    @property
    def is_success(self) -> bool:
        return 200 <= self.code < 300

    @property
    def version(self) -> int:
        return read_version(self.body)

    def describe(self) -> str:
        """Return the status with the server's message."""
        return shortened(" ".join(f"{self.code} {self.body.get('message') or ''}".split()))


class Client:
    """A named client, for one thread at a time. It connects to a server when it first needs it."""

    def __init__(self, name: str, servers: Mapping[str, Access], journal: Journal, stopped: Event | None = None) -> None:
        self.name = name
        self._stopped = stopped or Event()
        self._servers = servers
        self._journal = journal
        self._connections: dict[str, http.Client] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close its connections."""
        for connection in self._connections.values():
            connection.close()

    def make_mark(self) -> dict[str, str]:
        """Return a key and a value that no other write has, so that each version tells which write has made it."""
        return {self.name: str(next(self._journal.numbers))}

    def send(self, server: str, request: Request) -> Response:
        """Send a request, and wait for its response. Raises Stopped."""
        journal = self._journal
        if request.verb in WRITE_METHODS:
            if self._stopped.is_set():
                raise Stopped
            journal.written.add((request.address.resource.plural, request.address.namespace, request.address.name))
        # The test may end before the response, so the request is recorded first.
        pending = self._describe(server, request)
        index = journal.add(pending)
        code, body = self._exchange(server, request)
        ended = journal.read_clock()
        status = {"code": code}
        if code >= 400:
            body = conceal_status(body)
            status |= {key: body[key] for key in ("reason", "message", "details") if key in body}
        outcome = {"responseStatus": status, "responseObject": body, "stageTimestamp": journal.format_time(ended)}
        journal.entries[index] = replace(pending, ended=ended, args=pending.args | outcome)
        return Response(code, body, journal.entries[index])

    def _exchange(self, server: str, request: Request) -> tuple[int, Object]:
        content = None if request.body is None else msgspec.json.encode(request.body)
        headers = JSON | {"Content-Type": request.content_type}
        try:
            if server not in self._connections:
                self._connections[server] = http.Client(self._servers[server])
            code, body, _ = self._connections[server].send(WRITE_METHODS.get(request.verb, "GET"), request.uri, headers, content)
        except InvalidInput as problem:
            return NO_RESPONSE, make_status(str(problem))
        if not isinstance(body, dict):
            return code if code >= 400 else NO_RESPONSE, make_status(f"expected a JSON object, got {body!r}")
        return code, reduce_body(body, request.address.resource, self._journal)

    def _describe(self, server: str, request: Request) -> Entry:
        resource, namespace, name = request.address
        reference = {
            "resource": resource.plural,
            "apiGroup": resource.group,
            "apiVersion": resource.api_version.rpartition("/")[2],
            "namespace": namespace,
            "name": "" if request.verb == "deletecollection" else name,
            "subresource": request.subresource,
        }
        now = self._journal.read_clock()
        timestamp = self._journal.format_time(now)
        event = {
            "stage": "ResponseComplete",
            "verb": request.verb,
            "requestURI": request.uri,
            "user": {"username": self.name},
            "objectRef": {key: value for key, value in reference.items() if value},
            "responseStatus": {"code": NO_RESPONSE},
            "requestReceivedTimestamp": timestamp,
            "stageTimestamp": timestamp,
        }
        if request.body is not None:
            event["requestObject"] = request.body
        verb = PATCHES.get(request.content_type, request.verb)
        return Entry(REQUEST, self.name, server, now, now, event, resource.name, request.address.key, verb=verb)


def make_status(message: str) -> Object:
    """Return the body for a failure that the server has not described."""
    return {"kind": "Status", "status": "Failure", "message": shortened(conceal_output(message))}


def conceal_status(body: Object) -> Object:
    """Return an error response without credentials. The server may pass on an error of its store, with the store's address."""
    message = body.get("message")
    return body | {"message": conceal_output(message)} if isinstance(message, str) else body


def read_version(value: Any) -> int:
    """Return the resourceVersion of an object or a list, or 0 unless it is a number."""
    text = str(at(value, "metadata", "resourceVersion"))
    return int(text) if text.isdecimal() else 0


def list_items(body: Any) -> list[Any]:
    """Return the items of a list, and none of anything else."""
    items = at(body, "items")
    return items if isinstance(items, list) else []


def reduce_body(body: Object, resource: Resource, journal: Journal) -> Object:
    """Remove from an object or a list the owners of fields, which no rule reads, and the content of others' objects."""
    for value in (body, *list_items(body)):
        if not isinstance(metadata := at(value, "metadata"), dict):
            continue
        metadata.pop("managedFields", None)
        if "name" in metadata and "namespace" in metadata and not is_written(resource.plural, value, journal):
            _conceal(value, resource)
    return body


def is_written(plural: str, value: Object, journal: Journal) -> bool:
    """Return whether the test has written an object."""
    return (plural, str(at(value, "metadata", "namespace") or ""), str(at(value, "metadata", "name"))) in journal.written


def _conceal(value: Object, resource: Resource) -> None:
    """Keep only the identity of an object, and the fields by which the test selects."""
    kept: Object = {key: value[key] for key in ("apiVersion", "kind") if key in value}
    kept["metadata"] = {key: child for key, child in value["metadata"].items() if key in IDENTITY}
    for *parents, last in (field.split(".") for field in resource.selectable_fields):
        if (selected := at(value, *parents, last)) is not None:
            reduce(lambda within, key: within.setdefault(key, {}), parents, kept)[last] = selected
    value.clear()
    value.update(kept)
