"""The API server of an operator test, with a hook just before each write to its store.

Faults target only writes that really change something, and that is known only after admission, validation and the check of the
resourceVersion. So `Server` previews each store transaction and asks the request's `Origin` whether to let it through. A
refused write fails as if etcd had changed its leader.

The functions at the end recognise the writes that tests ignore: leader locks, and updates of timestamps alone.
"""

import re
from collections.abc import Callable
from contextvars import ContextVar
from typing import NamedTuple, cast

from kubeproof.conformance.operators.harness.record import Key, RecordedWrite
from kubeproof.conformance.systems.kubernetes.in_process.events import Decoder
from kubeproof.conformance.systems.kubernetes.in_process.server import ReportingServer
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST, Write
from kubeproof.impl.apiserver import messages
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.records import Event, EventType, KeyValue
from kubeproof.impl.store.requests import DeleteRangeRequest, PutRequest, RangeResponse, Request, TxnRequest, TxnResponse

LEADER = "control-plane.alpha.kubernetes.io/leader"
"""The annotation with which older clients make a lock of a ConfigMap or Endpoints."""
LEASES = "leases.coordination.k8s.io"
UNRECORDED = ("events", "events.events.k8s.io", "ipaddresses.networking.k8s.io")
BOOKKEEPING = ("resourceVersion", "managedFields", "generation")
TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?")


class Origin(NamedTuple):
    """Who has sent a request. `admits` is asked before each of its writes, and `completes` adds to their records.

    A write for which that returns None is not recorded.
    `controller` is the replaced controller or scheduler as whose writes the rules take them.
    """

    actor: str
    verb: str
    admits: Callable[[Write], bool] | None = None
    completes: Callable[[RecordedWrite], RecordedWrite | None] | None = None
    request: messages.Request = NO_REQUEST
    controller: str = ""


ORIGIN: ContextVar[Origin | None] = ContextVar("origin", default=None)
"""The origin of the current request. A request that waits for a webhook takes it along into its task."""


class _LeaderChanged(ApiError, StoreError):
    """etcd has not applied a write. The API server undoes what it has reserved, and passes the error on."""

    text = "etcdserver: leader changed"

    def __init__(self) -> None:
        Exception.__init__(self, self.text)
        self.code = 500
        self.reason = "InternalError"
        self.message = self.text
        self.continue_ = ""
        self.retry_after = 0
        self.denied_verb = ""
        self.details = {}


class Server(ReportingServer):
    """A write takes effect only if the origin of its request admits it."""

    def before_access(self, request: Request) -> StoreError | None:
        """Return the error for a write that is not admitted."""
        origin = ORIGIN.get()
        if origin and origin.admits and (write := self._preview_write(request)) and not origin.admits(write):
            return _LeaderChanged()
        return None

    def _preview_write(self, request: Request) -> Write | None:
        """Return the write that a request would make. The API server's transactions have one comparison and one operation."""
        if not isinstance(request, TxnRequest) or not isinstance(change := request.success[0], PutRequest | DeleteRangeRequest):
            return None
        # The failure branch reads the key. Running it in both cases gives the comparison's result and the old value.
        probe = cast(TxnResponse, self.store.read(request._replace(success=request.failure), 0))
        if not probe.succeeded:
            return None
        previous = next(iter(cast(RangeResponse, probe.responses[0]).kvs), None)
        pair = KeyValue(change.key, mod_revision=self.revision + 1)
        if isinstance(change, PutRequest):
            write = Decoder().decode(Event(EventType.PUT, pair._replace(value=change.value), previous))
        else:
            write = Decoder().decode(Event(EventType.DELETE, pair, previous))
        return write if write and derive_object_key(write).resource not in UNRECORDED else None


def derive_object_key(write: Write) -> Key:
    """Return the key of the written object."""
    group = write.value["apiVersion"].rpartition("/")[0]
    resource = f"{write.kind}.{group}" if group and "." not in write.kind else write.kind
    return Key(resource, namespace(write.value), name(write.value))


def is_lock(write: Write) -> bool:
    """Whether the written object serves leader election or heartbeats."""
    return write.kind == "leases" or LEADER in (write.value["metadata"].get("annotations") or ())


def only_updates_times(old: Object | None, new: Object | None) -> bool:
    """Whether only timestamps differ. Whether such a write happens at all depends on whether a second has passed."""
    if not (old and new) or old.get("spec") != new.get("spec"):  # a time in a template restarts pods
        return False
    return _differ_only_in_times(strip_bookkeeping(old), strip_bookkeeping(new))


def strip_bookkeeping(value: Object) -> Object:
    """Return an object without the metadata that changes with every write."""
    return value | {"metadata": {field: child for field, child in value["metadata"].items() if field not in BOOKKEEPING}}


def _differ_only_in_times(old: object, new: object) -> bool:
    if old == new:
        return True
    if isinstance(old, dict) and isinstance(new, dict):
        keys = [sorted(side) for side in (old, new)]
        return _differ_only_in_times(*keys) and all(_differ_only_in_times(old[a], new[b]) for a, b in zip(*keys, strict=True))
    if isinstance(old, list) and isinstance(new, list):
        return len(old) == len(new) and all(map(_differ_only_in_times, old, new))
    return isinstance(old, str) and isinstance(new, str) and TIME.sub("", old) == TIME.sub("", new)
