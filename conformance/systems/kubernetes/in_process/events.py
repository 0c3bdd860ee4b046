"""Converts etcd watch events into `Write`s of Kubernetes objects.

The store knows only keys under `/registry/` and their bytes, while rules need the kind, the writer, and the object before and
after. `ReportingServer` passes each event of its store through a `Decoder`.
"""

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST, Write, identify_actor
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.storage.changes import shared
from kubeproof.impl.store.records import Event, EventType, KeyValue

PREFIX = b"/registry/"


class Decoder:
    """Keeps the latest version of each object, so that a write shares its `old` with the `new` of the previous one."""

    def __init__(self) -> None:
        self._latest: dict[bytes, Object] = {}

    def decode(self, event: Event, request: Request = NO_REQUEST, time: float = 0.0) -> Write | None:
        """Return the write of an event, or None if it is about no object. Its objects are shared: do not change them.

        A custom kind ends with its API group, since its plural may be that of a built-in one: jobs.batch.volcano.sh.
        """
        key = event.kv.key
        previous = event.prev_kv
        old = self._latest.pop(key, None)
        if previous is None:
            old = None
        elif old is None or old["metadata"]["resourceVersion"] != str(previous.mod_revision):
            old = _decode(previous)
        new = None if event.type is EventType.DELETE else _decode(event.kv)
        if new is not None:
            self._latest[key] = new
        elif old is None:
            return None
        kind = key.removeprefix(PREFIX).partition(b"/")[0].decode()
        return Write(identify_actor(request.headers.get("user-agent", "")), kind, old, new, request, event.kv.mod_revision, time)


def _decode(pair: KeyValue) -> Object | None:
    """Decode a stored object. Return None for other data: API servers' registrations, and allocated addresses and ports."""
    value = shared(pair.value, pair.mod_revision) if pair.key.startswith(PREFIX) else {}
    return value if "kind" in value else None
