"""What passes between the components and the API server of a batch, whichever server that is.

`Traffic` sees each request of a component before the server does. It refuses the writes that a case has forbidden, so a refusal
is exact to the moment, and leaves no trace in any object. It takes the Events, which need not be stored, and stands in for the
metrics API. The server also reports each write to it, as a watch would.

All that happens in the threads of the server. A `Session` is for one thread, so its notes wait in a queue.
"""

import time
from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass
from functools import cache, partial
from math import inf
from threading import Lock
from typing import Protocol

from kubeproof.conformance.operators.harness.control_plane.metrics import report_usage
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.serve.credentials import Certificate
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Object
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES, KINDS, get_path
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN
from kubeproof.conformance.systems.kubernetes.corpus.reference import FORBIDDEN, WRITES_MAX, name_write
from kubeproof.conformance.systems.kubernetes.corpus.session import Send, Session
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.bodies import value_of
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import NODES, Resource, collection_of
from kubeproof.impl.cloud.volumes import ATTACHMENTS, Placement

POD_METRICS = Resource("/apis/metrics.k8s.io/v1beta1", "pods")
_DECODING = Lock()
"""The proxy of a real server has a thread for each connection, but the reference is for one thread. It loads each type at its
first use, and a second thread would cache the unfinished type, whose missing fields no later body would have either."""


class Server(Protocol):
    """An API server on loopback. Components reach it at its `url`, where their requests pass the traffic."""

    url: str
    token: str
    identity: Certificate
    guard: Guard

    def send(self, request: Request) -> Response:
        """Send a request as the user."""

    def list_pids(self) -> list[int]:
        """Return the other processes of which it consists."""

    def catch_up(self) -> None:
        """Wait until all writes so far have been reported to the traffic."""

    def start_components(self) -> None:
        """Start the components that no program stands for."""

    def stop_components(self) -> None:
        """Stop those again."""


@dataclass(eq=False)
class Tenant:
    """A case in its namespace, and what is known of its current step. Times are in seconds since 1970."""

    case: Case
    session: Session
    start: float = 0.0
    ready: float = inf
    """From when on the components can work on it."""
    recovery: float = inf
    """When its refusal ends."""
    writes: int = 0
    """The number of writes that have changed one of its objects."""
    is_throttled: bool = False
    """Whether a write was refused because it had too many, in this step or an earlier one."""
    first_write: float = inf
    last_write: float = 0.0
    """When the user or a component has last sent a write about it."""
    delay_s: float = 0.0
    """By how much a write of a component may have been delayed, because the programs had other work or no processor."""


class Traffic:
    """The requests of a batch. `changes` grows whenever something happens, and `calm` is the last time at which nothing did."""

    def __init__(self) -> None:
        self.tenants: dict[str, Tenant] = {}
        self.changes = 0
        self.calm = 0.0
        self.last_watch = 0.0
        """When a component has last opened a watch."""
        self.mutes_node_lifecycle = False
        """Whether that controller runs only for the sake of its index."""
        self._notes = deque[Callable[[], None]]()
        self._attachments: dict[str, str] = {}
        """The node of each VolumeAttachment that may be written. Its name is a hash, and so does not tell its case."""

    def admit(self, cases: Iterable[Case], send: Send) -> None:
        """Give each case a namespace. No generated name, hash or uid can contain one, since none has both a z and a 0."""
        for number, case in enumerate(cases):
            namespace = f"z{number:03}"
            assert namespace.startswith("z0")
            self.tenants[namespace] = Tenant(case, Session(send, FAMILIES[case.family], namespace))

    def intercept(self, request: Request, read: Send) -> Response | None:
        """Return the response to a request of a component, or None if the server is to respond.

        `read` sends a request to the server from this thread.
        """
        if self.mutes_node_lifecycle and _is_write_of_node_lifecycle(request):
            return FORBIDDEN
        self.changes += 1
        if request.is_set("watch"):
            self.last_watch = time.time()
        if not _names_resource(request.path):
            return None
        resource, namespace = collection_of(request.path)
        if request.method == "GET":
            return _list_pod_metrics(request, namespace, read) if resource == POD_METRICS else None
        if resource.plural == "events":
            api_version = resource.group_version.split("/", 2)[2]
            if request.method == "POST":
                self._note_event(_read_body(request, api_version, "Event"))
            return Response(201, {"apiVersion": api_version, "kind": "Event", "metadata": {}})
        name = request.path.partition(f"/{resource.plural}/")[2]
        if resource == ATTACHMENTS and request.method == "POST":
            attachment = _read_body(request, KINDS["VolumeAttachment"].api_version, "VolumeAttachment")
            self._learn_attachments("VolumeAttachment", attachment)
            name = at(attachment, "metadata", "name") or ""
        tenant = self._find_tenant({"namespace": namespace, "name": name})
        return FORBIDDEN if tenant and self._refuses(tenant, request) else None

    def note(self, kind: str, value: Object, *, is_gone: bool) -> None:
        """Take a write that the server has made."""
        self.changes += 1
        self._learn_attachments(kind, value)
        if tenant := self._find_tenant(value["metadata"]):
            tenant.writes += 1
            self._notes.append(partial(tenant.session.note, kind, value, time.time(), is_gone=is_gone))

    def deliver_notes(self) -> None:
        """Pass the writes and Events so far to their sessions."""
        while self._notes:
            self._notes.popleft()()

    def _note_event(self, event: Object) -> None:
        if tenant := self._find_tenant(event.get("involvedObject") or event.get("regarding") or {}):
            self._notes.append(partial(tenant.session.note_event, event))

    def _find_tenant(self, metadata: Mapping[str, str]) -> Tenant | None:
        name = metadata.get("name", "")
        return self.tenants.get(metadata.get("namespace") or self._attachments.get(name, name)[: len(OWN)])

    def _learn_attachments(self, kind: str, value: Object) -> None:
        name = at(value, "metadata", "name") or ""
        if kind == "VolumeAttachment":
            self._attachments[name] = at(value, "spec", "nodeName") or ""
        elif kind == "Node":  # The controller also deletes the attachments that a node lists, even if they do not exist.
            for entry in items(value, "status", "volumesAttached"):
                self._attachments[Placement(entry["name"], name).attachment_name] = name

    def _refuses(self, tenant: Tenant, request: Request) -> bool:
        now = time.time()
        tenant.first_write = min(tenant.first_write, now)
        tenant.last_write = now
        tenant.delay_s = max(tenant.delay_s, now - max(self.calm, self.last_watch, tenant.start))
        if tenant.writes > WRITES_MAX:
            # A component that spins on one case would spoil all others. Errors make it back off.
            tenant.is_throttled = True
            return True
        refusal = tenant.session.refusal
        return refusal is not None and now < tenant.recovery and refusal.what == name_write(request)


def list_kinds(cases: Collection[Case]) -> list[str]:
    """Return the kinds that some of the cases compare."""
    return sorted({kind for case in cases for kind in FAMILIES[case.family].kinds})


def _read_body(request: Request, api_version: str, kind: str) -> Object:
    """Return the object of a request. It is empty if the component has sent none, which is no error of kubeproof."""
    try:
        with _DECODING:
            value = value_of(request, api_version, kind)
    except ApiError:
        return {}
    return value if isinstance(value, dict) else {}


def _list_pod_metrics(request: Request, namespace: str, read: Send) -> Response:
    def list_objects(kind: str, query: Mapping[str, str]) -> list[Object]:
        listed = read(Request("GET", get_path(kind, namespace), query)).body.get("items") if kind in KINDS else None
        return [value | {"kind": kind} for value in listed or ()]

    return report_usage(list_objects("Pod", request.query), cache(partial(list_objects, query={})), time.time())


def _is_write_of_node_lifecycle(request: Request) -> bool:
    """The taint eviction controller has the same client, but it writes no nodes, and sends no PUT."""
    is_its_sort = request.method == "PUT" or (request.method == "PATCH" and request.path.startswith(NODES.everywhere))
    return is_its_sort and request.headers.get("user-agent", "").endswith("/node-controller")


def _names_resource(path: str) -> bool:
    """Whether a path is that of a collection or an object, and not of discovery or a health check."""
    root, *parts = path.removeprefix("/").split("/")
    return len(parts) > {"api": 1, "apis": 2}.get(root, inf)
