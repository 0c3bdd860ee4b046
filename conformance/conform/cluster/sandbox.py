"""The part of a cluster that belongs to one run of a plan: its namespaces, its nodes, and the trace of what happens to them.

One thread uses a sandbox. Its cache and its kubelets advance only while that thread calls `poll`.
"""

import json
import re
import threading
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from queue import Empty
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.api import KINDS, Api, get_path
from kubeproof.conformance.conform.cluster.environment import Environment
from kubeproof.conformance.conform.cluster.foreign import KEPT, reduce_foreign
from kubeproof.conformance.conform.cluster.inventory import remove_objects
from kubeproof.conformance.conform.cluster.isolation import NODE_NAME, Isolation
from kubeproof.conformance.conform.cluster.kubelets import Kubelets
from kubeproof.conformance.conform.cluster.trace.completion import complete
from kubeproof.conformance.conform.cluster.trace.trace import Trace
from kubeproof.conformance.conform.cluster.watches import RELIST, Event, Watches
from kubeproof.conformance.record.kubernetes.retries import NO_RESPONSE, RETRY_S, send_with_retries
from kubeproof.conformance.record.kubernetes.stream import format_now
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_deleted, name, node_of, uid
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.client.requests import LEASES, collection_of, delete_by_name
from kubeproof.impl.node.stand_in import Rule
from kubeproof.impl.release import Release

POLL_S = 0.1
RELIST_S = 1.0
"""A kind without a watch is listed so often."""


class Stopped(Exception):
    """The test ends before this plan does."""


class UntilStopped(Limits):
    """The limits of a check in the thread of a plan. Only the main thread gets signals and watches the user's limits."""

    def __init__(self, stopped: threading.Event) -> None:
        super().__init__()
        self._stopped = stopped

    def check(self) -> None:
        """Raise Stopped if the test has ended."""
        if self._stopped.is_set():
            raise Stopped


class Testbed(NamedTuple):
    """What all sandboxes share. With an `image`, pods run on the cluster's nodes."""

    api: Api
    watches: Watches
    kinds: Collection[str]
    release: Release
    image: str | None
    patience_s: float
    stopped: threading.Event
    environment: Environment = Environment()


class Sandbox:
    """`objects` has the cached objects by their paths, the oldest first. `lines` has the actions and arguments of the trace."""

    def __init__(
        self, bed: Testbed, images: Sequence[Rule] = (), *, assigns_nodes: bool = False, is_fenced: bool = False
    ) -> None:
        self.bed = bed
        self.name, self._events = bed.watches.subscribe()
        self.isolation = Isolation(self.name, bed.image, assigns_nodes, bed.environment, is_fenced)
        # A kubelet repeats its whole sync after a failure.
        report = partial(send_with_retries, partial(self._send_once, is_kubelet=True), retry_s=0)
        self.kubelets = Kubelets(self.isolation, report, images, bed.release.git_version)
        self.objects: dict[str, Object] = {}
        self.trace = Trace()
        self.lines: list[tuple[str, Object]] = []
        self.changed_at = self._listed_at = time.monotonic()
        self.has_foreign_pods = False
        self.strays: dict[str, str] = {}
        """By uid, a description of each of its pods that was bound to a real node, and that it has therefore deleted."""
        self.unready: set[str] = set()
        """The paths of the nodes that a step has made unready so far."""
        self.lost: dict[str, str] = {}
        """By path, a description of each of its nodes and namespaces that another client has deleted."""
        self._deleted: set[str] = set()
        self._listed: dict[str, int] = {}
        self._observed: dict[str, int] = {}
        self._written: dict[str, int] = {}
        self.record("admission", scheduler=bed.environment.scheduler, fields=bed.environment.changed_fields)
        for kind in bed.kinds:
            if kind == "Node":
                self.relist(kind, RETRY_S)
            else:
                self._record_watch(kind, kind="LIST", items=[])

    def close(self) -> None:
        """Delete its objects."""
        self.bed.watches.unsubscribe(self.name)
        remove_objects(self.bed.api, self.bed.watches.ownership, self.objects.values())

    @property
    def is_current(self) -> bool:
        """Whether the cache has all events that have arrived, and all writes of the test."""
        return self._events.empty() and all(self._observed.get(kind, 0) >= version for kind, version in self._written.items())

    @property
    def loss(self) -> str:
        """The first of its nodes and namespaces that another client has deleted, or ""."""
        return next(iter(self.lost.values()), "")

    def record(self, action: str, **args: object) -> None:
        """Add a line to the trace."""
        args.setdefault("t", format_now())
        self.lines.append((action, args))
        self.trace.add(action, args)

    def rewind(self) -> None:
        """Drop the lines after the last rest, or else all writes."""
        actions = [action for action, _ in self.lines]
        rests = [number for number, action in enumerate(actions, 1) if action == "rest"]
        del self.lines[rests[-1] if rests else actions.index("request") :]
        self.trace = Trace()
        for action, args in self.lines:
            self.trace.add(action, args)

    def send(self, request: Request, retry_s: float = RETRY_S) -> Response:
        """Send a write request, and repeat it for some time after a transient failure. Raises Stopped."""
        return send_with_retries(self._send_once, request, retry_s, self.wait)

    def _send_once(self, request: Request, *, is_kubelet: bool = False) -> Response:
        """Send a write request, and record it unless it is a heartbeat. Raises Stopped."""
        if self.bed.stopped.is_set():
            raise Stopped
        if request.method == "DELETE":
            self._deleted.add(request.path)
        # A watch may deliver the object before the response, and a partial server may drop its labels.
        created = _identify_creation(request)
        is_new = created and self.bed.watches.ownership.note(*created)
        line: Object = {"t0": format_now(), "method": request.method, "path": request.path}
        response = self.bed.api.send_once(request)
        if created and is_new and 400 <= response.code < 500:
            self.bed.watches.ownership.forget(*created)
        if collection_of(request.path)[0] == LEASES:
            return response
        if response.code != NO_RESPONSE:
            line["code"] = response.code
        if is_kubelet:
            line["as"] = "kubelet"
        for field in ("name", "uid", "resourceVersion", "generation"):
            if given := at(response.body, "metadata", field):
                line[field] = given
        self.record("request", **line, t1=format_now())
        if response.code < 300:
            self.changed_at = time.monotonic()
            if response.body.get("kind") in self.bed.kinds and request.method != "DELETE":
                self._written[response.body["kind"]] = _read_version(response.body)
        return response

    def poll(self) -> None:
        """Wait briefly for events, and let the kubelets react. Raises Stopped."""
        if self.bed.stopped.is_set():
            raise Stopped
        with suppress(Empty):
            self._observe(self._events.get(timeout=POLL_S))
            for _ in range(self._events.qsize()):
                self._observe(self._events.get())
        if time.monotonic() > self._listed_at + RELIST_S:
            for kind in self.bed.watches.polled.copy():
                self.relist(kind)
            self._listed_at = time.monotonic()
        self.kubelets.sync()

    def wait(self, seconds: float, until: Callable[[], object] = bool) -> bool:
        """Poll for some time, or until a condition is met. Return whether it is."""
        deadline = time.monotonic() + seconds
        while not until():
            if time.monotonic() > deadline:
                return False
            self.poll()
        return True

    def relist(self, kind: str, retry_s: float = 0) -> bool:
        """Replace the cache of a kind with a new list. Return whether that has succeeded."""
        response, objects = self.bed.api.list_objects(kind, retry_s)
        if response.code != 200:
            return False
        listed = {get_path(value): self._reduce(value) for value in objects if self.bed.watches.is_visible(value, self.name)}
        for value in listed.values():
            value["metadata"].pop("managedFields", None)
        self._record_watch(kind, kind="LIST", items=[*listed.values()])
        self._listed[kind] = self._observed[kind] = _read_version(response.body)
        self._written.pop(kind, None)
        # A fault may lose an object, for which the cluster is to blame.
        has_fault = any(action == "fault" for action, _ in self.lines)
        for value in self.list_own(kind):
            now = listed.get(get_path(value))
            if is_deleted(now) if now else not has_fault:
                self._note_deletion(value)
        for path in (*map(get_path, self.list_own(kind)), *listed):
            self._store(path, listed.get(path))
        return True

    def list_own(self, kind: str) -> list[Object]:
        """Return its objects of a kind, the oldest first."""
        return [value for value in self.objects.values() if value["kind"] == kind]

    def restore_names(self, text: str) -> str:
        """Return a text with the names of the plan. The cluster's own node-1 becomes foreign-node-1."""
        for _, node in (change.key for change in self.trace.start):
            if NODE_NAME.fullmatch(node):
                text = re.sub(rf"(?<![\w-]){node}\b", f"foreign-{node}", text)
        return self.isolation.restore_names(text)

    def meets(self, invariant: Invariant) -> bool:
        """Whether an expression of a plan is true. It is not if it reads a field that the cluster has not written."""

        def list_as_planned(kind: Kind) -> list[Object]:
            restored = json.loads(self.restore_names(json.dumps(self.list_own(kind.name))))
            return [complete(kind.plural, value) for value in restored]

        try:
            return invariant.holds(list_as_planned)
        except InvalidInput:
            return False

    def _observe(self, event: Event) -> None:
        version = _read_version(event.value)
        if event.type == RELIST:
            self.relist(event.kind)
        elif not version or version > self._listed.get(event.kind, 0) or self._is_removal(event):
            self._note_other_clients(event)
            self._record_watch(event.kind, kind="EVENT", t=event.time, type=event.type, object=self._reduce(event.value))
            self._observed[event.kind] = max(version, self._observed.get(event.kind, 0))
            self._store(get_path(event.value), None if event.type == "DELETED" else self._reduce(event.value))

    def _is_own(self, value: Object) -> bool:
        watches = self.bed.watches
        return watches.find_sandbox(value) == self.name and (value["kind"] in KEPT or not watches.is_foreign(value))

    def _reduce(self, value: Object) -> Object:
        is_foreign = not self._is_own(value) or self.bed.watches.is_foreign(value)
        return reduce_foreign(value) if is_foreign else value

    def _note_other_clients(self, event: Event) -> None:
        path = get_path(event.value)
        is_deletion = event.type == "DELETED" or is_deleted(event.value)
        if event.kind == "Pod" and not self._is_own(event.value):
            # The trace lacks the causes of this write, so it is recorded as that of a client, which no rule objects to.
            version = at(event.value, "metadata", "resourceVersion")
            method = "DELETE" if is_deletion else "PUT"
            self.record("request", t0=event.time, t1=event.time, method=method, path=path, resourceVersion=version)
            self.kubelets.observe_foreign_pod(event.value, is_removed=event.type == "DELETED")
        elif is_deletion and self._is_own(event.value):
            self._note_deletion(event.value)

    def _note_deletion(self, value: Object) -> None:
        if value["kind"] in ("Node", "Namespace") and get_path(value) not in self._deleted:
            self.lost[get_path(value)] = f"the {value['kind']} {name(value)}"

    def _is_removal(self, event: Event) -> bool:
        """Whether an event removes a cached object. Some servers give it the version before the removal."""
        cached = self.objects.get(get_path(event.value))
        return event.type == "DELETED" and at(cached, "metadata") == self._reduce(event.value)["metadata"]

    def _store(self, path: str, new: Object | None) -> None:
        old = self.objects.get(path)
        value = new or old
        if value is None or old == new:
            return
        if not self._is_own(value):
            if value["kind"] == "Pod":
                self.has_foreign_pods = True
            return
        if new:
            self.objects[path] = new
        else:
            del self.objects[path]
        self.changed_at = time.monotonic()
        if value["kind"] == "Pod":
            self.kubelets.observe_pod(old, new)
            self._delete_if_stray(value)
        elif value["kind"] == "Node":
            self.kubelets.observe_node(value)

    def _delete_if_stray(self, pod: Object) -> None:
        """Delete a pod on a real node, whose kubelet would pull and run whichever image has its invented name."""
        node = node_of(pod)
        if node and not (self.bed.image or node.startswith(f"{self.bed.watches.prefix}-") or uid(pod) in self.strays):
            self.strays[uid(pod)] = f"the pod {name(pod)} on the node {node}"
            send_with_retries(self._send_once, delete_by_name(get_path(pod), gracePeriodSeconds=0), RETRY_S)

    def _record_watch(self, kind: str, /, **args: object) -> None:
        self.record("watch", stream=f"cluster/{KINDS[kind].plural}", **args)


def _identify_creation(request: Request) -> tuple[str, str, str] | None:
    """Return the resource, the namespace and the name of the object that a request may create."""
    resource, namespace = collection_of(request.path)
    if "apply-patch" in str(request.headers) or (request.method, request.path) == ("POST", resource.path(namespace)):
        return resource.plural, namespace, str(at(json.loads(request.body), "metadata", "name"))
    return None


def _read_version(value: Object) -> int:
    """Return the resourceVersion of an object or a list, or 0 if it is no number."""
    version = str(at(value, "metadata", "resourceVersion"))
    return int(version) if version.isdecimal() else 0
