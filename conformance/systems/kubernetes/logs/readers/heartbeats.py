"""A fast path for the most frequent line of an audit log: a kubelet's routine renewal of its node's Lease.

audit.py tries it first. If the response equals the request apart from a higher resourceVersion, the general comparison of the
two can be skipped, and the sighting is marked as a heartbeat for the matching fast path in rules/heartbeats.py. Anything
unusual falls back to the general reader.
"""

import msgspec
from msgspec import Raw
from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import MODIFIED, WRITE, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import (
    IN_NODE_LEASES,
    NODE_LEASES,
    DocumentMetadata,
    Fields,
    Lease,
    LeaseSpec,
    Metadata,
    parse_resource_version,
)


class _Body(Fields, frozen=True):
    kind: str
    api_version: str
    metadata: DocumentMetadata
    spec: Raw


_decode_body = msgspec.json.Decoder(_Body).decode
_decode_spec = msgspec.json.Decoder(LeaseSpec).decode


def read_heartbeat(request: Request, node: str, version: str, sent: Raw, returned: Raw) -> Sighting | None:
    """Return the sighting of an accepted update, if its response has a new version and otherwise what was sent.

    `node` and `version` are those in the event's objectRef. Any other update gets None, and is read like every write.
    """
    try:
        old = _decode_body(sent)
        new = _decode_body(returned)
        spec = _decode_spec(new.spec)
    except msgspec.DecodeError:
        return None
    metadata = new.metadata
    if old.spec != new.spec or old.metadata != replace(metadata, resource_version=version):
        return None
    if new.kind != "Lease" or metadata.name != node or metadata.namespace != NODE_LEASES or not metadata.uid:
        return None
    if metadata.generation or metadata.deletion_timestamp or metadata.finalizers or spec.lease_transitions is not None:
        return None
    at = parse_resource_version(metadata.resource_version)
    expected = parse_resource_version(version)
    if not 0 < expected < at:
        return None
    request.at = at
    request.expected = expected
    request.expected_uid = metadata.uid
    request.is_new = True
    name = IN_NODE_LEASES + node
    sighting = Sighting(
        at, request.place, WRITE, MODIFIED, "leases", name, metadata.uid, bytes(returned), new.api_version, request
    )
    sighting.loss = ()
    sighting.heartbeat = Lease(Metadata(0, metadata.creation_timestamp), spec)
    return sighting
