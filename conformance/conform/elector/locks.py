"""Reads and writes the object on which a driver elects: a Lease, or the annotation of a ConfigMap or of Endpoints.

Libraries disagree about the names and types in that annotation, and cannot read each other's. So the rival writes it like a
sample that the driver has written. Either way, the rest of the harness gets the `spec` of a Lease.
"""

import json
from contextlib import suppress
from datetime import datetime
from typing import Any, NamedTuple

from kubeproof.conformance.operators.harness.control_plane.locks import ISO_DURATION, read_election_record, read_seconds
from kubeproof.conformance.operators.harness.control_plane.server import LEADER
from kubeproof.impl.client.requests import CONFIG_MAPS, ENDPOINTS, LEASES, Object, Resource
from kubeproof.impl.client.times import micro_timestamp, seconds, timestamp

RESOURCES = {"Lease": LEASES, "ConfigMap": CONFIG_MAPS, "Endpoints": ENDPOINTS}
DURATION = "leaseDurationSeconds"
TIMES = ("acquireTime", "renewTime")
SYNONYMS = {"leaseDuration": DURATION, "leaderTransitions": "leaseTransitions"}
"""The fields of annotations that a Lease names differently. fabric8 writes the first."""


class LockFormat(NamedTuple):
    """Where the lock is, and how its record is written. `sample` is one of the driver."""

    kind: str
    namespace: str
    name: str
    sample: Object

    @property
    def resource(self) -> Resource:
        return RESOURCES[self.kind]

    @property
    def path(self) -> str:
        return self.resource.path(self.namespace, self.name)

    def encode(self, spec: Object, stored: Object | None) -> Object:
        """Return the stored object, or a new one, with another record."""
        value = stored or {"metadata": {"namespace": self.namespace, "name": self.name}}
        if self.kind == "Lease":
            return value | {"spec": spec}
        record = {}
        for field, example in self.sample.items():
            name = SYNONYMS.get(field, field)
            if name in spec:
                record[field] = _imitate(name, spec[name], example)
        annotations = (value["metadata"].get("annotations") or {}) | {LEADER: json.dumps(record)}
        return value | {"metadata": value["metadata"] | {"annotations": annotations}}


def recognise_lock(value: object) -> LockFormat | None:
    """Return the lock that a written object is, if it names a holder."""
    if not isinstance(value, dict) or value.get("kind") not in RESOURCES or not read_spec(value).get("holderIdentity"):
        return None
    return LockFormat(value["kind"], value["metadata"]["namespace"], value["metadata"]["name"], read_election_record(value))


def read_spec(value: Object) -> Object:
    """Return the record of a lock as the `spec` of a Lease, without the fields that cannot be read."""
    spec: Object = {}
    for field, content in read_election_record(value).items():
        name = SYNONYMS.get(field, field)
        with suppress(ValueError, TypeError, OverflowError, OSError):
            if name in TIMES:
                spec[name] = micro_timestamp(content if isinstance(content, int | float) else seconds(content))
            elif name == DURATION:
                spec[name] = max(read_seconds(content), 0)
            elif name == "leaseTransitions":
                spec[name] = int(content)
            elif name == "holderIdentity" and content:
                spec[name] = str(content)
    return spec


def _imitate(name: str, content: Any, example: object) -> object:
    """Return a field of a Lease in the notation of an example."""
    if name in TIMES:
        return _imitate_time(seconds(content), example)
    if not isinstance(example, str):
        return content
    if name == DURATION and ISO_DURATION.fullmatch(example):
        return f"PT{content}S"
    return str(content)


def _imitate_time(time: float, example: object) -> object:
    if not isinstance(example, str):
        return time
    if " " in example:  # Python's str() of a local time
        return datetime.fromtimestamp(time).isoformat(" ", "microseconds")
    return micro_timestamp(time) if "." in example else timestamp(time)
