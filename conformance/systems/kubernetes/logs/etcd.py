"""Reads etcd's events: `etcdctl watch -w json`, and recordings without values."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Iterator, Sequence

import msgspec
from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts import Fact, Stored
from kubeproof.conformance.systems.kubernetes.logs.streams import Streams

ETCD = "etcd"


class _KeyValue(Struct):
    key: str = ""
    mod_revision: int = 0


class _Event(Struct):
    """`type` is absent or 0 for a put in etcdctl's output."""

    type: int | str = 0
    kv: _KeyValue | None = None
    key: str = ""
    mod_revision: int = 0


class EtcdLine(Struct):
    """`from_revision` is where a recording begins or continues."""

    from_revision: int = 0
    Events: tuple[_Event, ...] | None = None
    events: tuple[_Event, ...] | None = None


class EtcdReader:
    """Reads changes of Kubernetes' keys, /registry/RESOURCE/NAMESPACE/NAME."""

    type = EtcdLine
    decode = msgspec.json.Decoder(EtcdLine).decode
    skipped = ()

    def __init__(self, _clocks: Iterator[int], streams: Streams) -> None:
        self._stream = streams.open(ETCD, "")

    def facts(self, place: int, line: EtcdLine) -> Sequence[Fact]:
        """The facts in a line."""
        if line.from_revision > self._stream.latest + 1:
            self._stream.restart(line.from_revision - 1)
        found = []
        for event in line.Events or line.events or ():
            key, version = event.key, event.mod_revision
            if event.kv is not None:
                key, version = b64decode(event.kv.key).decode("utf-8", "replace"), event.kv.mod_revision
            self._stream.reach(version, place)
            found.append(Stored(version, place, *object_of(key), event.type in (1, "DELETE")))
        return found


SPECIAL = {
    "controllers": "replicationcontrollers",
    "ingress": "ingresses",
    "minions": "nodes",
    "services/endpoints": "endpoints",
    "services/specs": "services",
}
"""Resources that etcd has under another name (kubernetes, default_storage_factory_builder.go)."""


def object_of(key: str) -> tuple[str, str]:
    """The resource and the name of the object under a key."""
    parts = key.strip("/").split("/")[1:]
    if len(parts) > 1 and "." in parts[0]:  # of a group: /registry/GROUP/RESOURCE/...
        group = parts.pop(0)
        if not group.endswith(".k8s.io"):
            parts[0] += f".{group}"
    if (name := "/".join(parts[:2])) in SPECIAL:
        parts[:2] = [name]
    resource, name = parts[0] if parts else "", "/".join(parts[1:])
    return SPECIAL.get(resource, resource), name if "/" in name else f"/{name}"
