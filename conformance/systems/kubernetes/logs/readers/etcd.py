"""Turns a watch of etcd into facts: the output of `etcdctl watch -w json`, or a recording without values.

An etcd revision is a Kubernetes resourceVersion, and a key such as /registry/pods/default/web names an object. So these events
tell which object was created, changed or deleted at each revision, independently of any API server. The values are not decoded.
"""

from collections.abc import Sequence

import msgspec
from msgspec import Struct

from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact, Malformed, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Context
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import EVERYTHING
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import lacks_marks

PUT = (0, "PUT")
DELETE = (1, "DELETE")


class _KeyValue(Struct):
    key: bytes = b""
    create_revision: int = 0
    mod_revision: int = 0


class _Event(Struct):
    """An event from etcdctl, which has `kv` and omits the `type` 0 of a put, or from a recording, which has the flat fields."""

    type: int | str = 0
    kv: _KeyValue | None = None
    key: str = ""
    create_revision: int | None = None
    mod_revision: int = 0


class EtcdLine(Struct):
    """A line with events. `from_revision` is where a recording starts or resumes."""

    from_revision: int = 0
    Events: tuple[_Event, ...] | None = None
    events: tuple[_Event, ...] | None = None


_SIGNATURE = Signature(("Header", "mod_revision"), ("kind", "mod_revision"), ("kind", "from_revision"))
_decode_line = msgspec.json.Decoder(EtcdLine).decode


def _decode_unless_logged(text: bytes) -> EtcdLine | None:
    line = _decode_line(text)
    return None if not (line.events or line.Events or line.from_revision) and lacks_marks(text, _SIGNATURE) else line


class EtcdReader:
    """Reads changes of Kubernetes' keys, /registry/RESOURCE/NAMESPACE/NAME."""

    type = EtcdLine
    signature = _SIGNATURE
    decode = staticmethod(_decode_unless_logged)

    def __init__(self, context: Context) -> None:
        self._stream = context.streams.open(facts.ETCD, EVERYTHING, shows_all=False)
        self._stream.is_sorted = True
        self._resource = ""

    def read_facts(self, place: int, line: EtcdLine) -> Sequence[Fact]:
        """Return the facts in one line. An update also reveals the revision at which its object was created."""
        stream = self._stream
        found = []
        if line.from_revision:
            stream.shows_all = True
            if line.from_revision != stream.latest + 1:
                stream.restart(line.from_revision - 1)
        for event in line.Events or line.events or ():
            key = event.key
            created = event.create_revision or 0
            at = event.mod_revision
            if event.kv is not None:
                key = event.kv.key.decode("utf-8", "replace")
                created = event.kv.create_revision
                at = event.kv.mod_revision
            if event.type not in PUT + DELETE or not 0 < at < 1 << 63 or not 0 <= created <= at:
                raise Malformed(place, "expected a PUT or DELETE with a mod_revision that is not below its create_revision")
            resource, name = parse_etcd_key(key)
            # A watch that has keys of two resources must cover all of /registry.
            self._resource = self._resource or resource
            stream.shows_all = stream.shows_all or resource != self._resource
            type_, change = _classify_event(event, created, at)
            found.append(Sighting(at, place, facts.ETCD, change, resource, name, stream=stream.number))
            stream.take(type_, found[-1])
            if change == facts.MODIFIED:
                found.append(Sighting(created, place, facts.ETCD, facts.ADDED, resource, name))
        return found


def _classify_event(event: _Event, created: int, at: int) -> tuple[str, int]:
    if event.type in DELETE:
        return "DELETED", facts.DELETED
    if not created:
        return "PUT", facts.PRESENT
    return ("ADDED", facts.ADDED) if created == at else ("MODIFIED", facts.MODIFIED)


RENAMED_IN_ETCD = {
    "controllers": "replicationcontrollers",
    "ingress": "ingresses",
    "minions": "nodes",
    "services/endpoints": "endpoints",
    "services/specs": "services",
}
"""Resources that etcd has under another name (kubernetes, default_storage_factory_builder.go)."""


def parse_etcd_key(key: str) -> tuple[str, str]:
    """Return the resource and the NAMESPACE/NAME of the object under a key."""
    parts = key.strip("/").split("/")[1:]
    if len(parts) > 1 and "." in parts[0]:  # of a group: /registry/GROUP/RESOURCE/...
        group = parts.pop(0)
        if not group.endswith(".k8s.io"):
            parts[0] += f".{group}"
    if (name := "/".join(parts[:2])) in RENAMED_IN_ETCD:
        parts[:2] = [name]
    resource = parts[0] if parts else ""
    name = "/".join(parts[1:])
    return RENAMED_IN_ETCD.get(resource, resource), name if "/" in name else f"/{name}"
