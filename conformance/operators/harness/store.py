"""The store of a test. It notes who changes which object, and can reject a write at the moment when it would take effect."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from contextvars import ContextVar
from typing import NamedTuple, cast

from kubeproof.conformance.operators.harness.record import Key, Write
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.storage.changes import Change as StoredChange
from kubeproof.impl.apiserver.storage.changes import changes, shared
from kubeproof.impl.apiserver.storage.objects import PREFIX
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.backend import Backend, Committed
from kubeproof.impl.store.records import KeyValue
from kubeproof.impl.store.requests import (
    DeleteRangeRequest,
    PutRequest,
    RangeResponse,
    Request,
    TxnRequest,
    TxnResponse,
)
from kubeproof.impl.store.server import Applied

LEADER = "control-plane.alpha.kubernetes.io/leader"
"""The annotation with which older clients make a lock of a ConfigMap or Endpoints."""
LEASES = "leases.coordination.k8s.io"
UNRECORDED = ("events", "events.events.k8s.io", "ipaddresses.networking.k8s.io")
BOOKKEEPING = ("resourceVersion", "managedFields", "generation")
TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?")


class Change(NamedTuple):
    """An object before and after a write; None where there is none."""

    key: Key
    old: Object | None
    new: Object | None

    @property
    def value(self) -> Object:
        """The object after the write, or the last state of a deleted one."""
        return self.new or self.old or {}

    @property
    def is_lock(self) -> bool:
        """Whether the object serves leader election or heartbeats."""
        return self.key.resource == LEASES or LEADER in (self.value["metadata"].get("annotations") or ())

    @property
    def only_updates_times(self) -> bool:
        """Whether nothing but timestamps differs. Such a write happens or not as a second has passed or not."""
        if not (self.old and self.new) or self.old.get("spec") != self.new.get("spec"):  # a time in a template restarts pods
            return False
        return _differ_only_in_times(content(self.old), content(self.new))


class Origin(NamedTuple):
    """Who has sent a request. `admits` is asked before each of its writes, and `completes` adds to their records."""

    actor: str
    verb: str
    admits: Callable[[Change], bool] | None = None
    completes: Callable[[Write], Write] | None = None


ORIGIN: ContextVar[Origin | None] = ContextVar("origin", default=None)
"""That of the request that runs. A request that waits for a webhook takes it along into its task."""


class _LeaderChanged(ApiError, StoreError):
    """etcd has not applied a write. The API server undoes what it has reserved, and passes the error on."""

    text = "etcdserver: leader changed"

    def __init__(self) -> None:
        Exception.__init__(self, self.text)
        self.code, self.reason, self.message = 500, "InternalError", self.text
        self.continue_, self.retry_after, self.details = "", 0, {}


class ObservedStore(Server):
    """A store that begins with the content of another. `observe` is told of each change of an object, with its revision."""

    def __init__(self, content: Committed | None) -> None:
        super().__init__(None, Backend(committed=content))
        self.lessor.promote(0, self.options.election_timeout_ms)
        self.observe: Callable[[Change, int], None] = lambda _change, _revision: None
        self._last: dict[str, StoredChange] = {}

    def do(self, request: Request, now_ms: int) -> Applied:
        """Respond to the API server."""
        origin = ORIGIN.get()
        if origin and origin.admits and (change := self._effect(request, now_ms)) and not origin.admits(change):
            return Applied(_LeaderChanged())
        applied = super().do(request, now_ms)
        for each in changes(applied.events):
            each.follow(self._last.get(each.key))
            self._last[each.key] = each
            if change := _change(each.key, each.previous, each.value):
                self.observe(change, each.version)
        return applied

    def _effect(self, request: Request, now_ms: int) -> Change | None:
        """What a request would change. The API server writes only by transactions with one comparison and one operation."""
        if not isinstance(request, TxnRequest) or not isinstance(write := request.success[0], PutRequest | DeleteRangeRequest):
            return None
        path = write.key.decode().removeprefix(PREFIX)
        if path.startswith("/events/"):
            return None
        probe = cast(TxnResponse, self.read(request._replace(success=request.failure), now_ms))
        if not probe.succeeded:
            return None
        old = next((self._value(path, each) for each in cast(RangeResponse, probe.responses[0]).kvs), None)
        new = shared(write.value, self.store.revision + 1) if isinstance(write, PutRequest) else None
        return _change(path, old, new)

    def _value(self, path: str, stored: KeyValue) -> Object | None:
        """A stored object. If this test has written it, it is decoded already."""
        last = self._last.get(path)
        return last.value if last and last.version == stored.mod_revision else cast(Object, json.loads(stored.value))


def content(value: Object) -> Object:
    """An object without the metadata that changes with every write."""
    return value | {"metadata": {name: each for name, each in value["metadata"].items() if name not in BOOKKEEPING}}


def _differ_only_in_times(old: object, new: object) -> bool:
    if old == new:
        return True
    if isinstance(old, dict) and isinstance(new, dict):
        keys = [sorted(each) for each in (old, new)]
        return _differ_only_in_times(*keys) and all(_differ_only_in_times(old[a], new[b]) for a, b in zip(*keys, strict=True))
    if isinstance(old, list) and isinstance(new, list):
        return len(old) == len(new) and all(map(_differ_only_in_times, old, new))
    return isinstance(old, str) and isinstance(new, str) and TIME.sub("", old) == TIME.sub("", new)


def _change(path: str, old: Object | None, new: Object | None) -> Change | None:
    """The change under a key of the store, such as /pods/default/web; None if it is not recorded."""
    value = new or old
    if not value or "apiVersion" not in value:  # reserved addresses and ports
        return None
    folder, group, metadata = path.split("/")[1], value["apiVersion"].rpartition("/")[0], value["metadata"]
    resource = f"{folder}.{group}" if group and "." not in folder else folder
    return None if resource in UNRECORDED else Change(Key(resource, metadata.get("namespace", ""), metadata["name"]), old, new)
