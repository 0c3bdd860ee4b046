"""Typed, partial views of Kubernetes objects for the log checker, and helpers that name resources.

Decoding every object of a long log completely would be slow. These msgspec structs declare only the fields that logs/rules/
reads, such as a pod's nodeName or a Lease's holder. The decoder skips all others, and a `Raw` field stays bytes until it is
needed. `Document` is what readers decode from any response, and DECODERS has the richer types of some resources.
"""

from collections.abc import Callable
from functools import lru_cache
from typing import Any, NamedTuple

import msgspec
from msgspec import Raw, Struct

from kubeproof.conformance.systems.kubernetes.objects.fields import qualify_resource as qualify_resource
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name

EVENTS = "events"
"""Events are often kept in another etcd, so their versions are not compared with those of other resources."""
NODE_LEASES = "kube-node-lease"
IN_NODE_LEASES = f"{NODE_LEASES}/"
"""The prefix of NAMESPACE/NAME for a node's Lease."""
TERMINAL = ("Succeeded", "Failed")
"""The phases in which a pod uses no resources any more."""


def parse_resource_version(text: str) -> int:
    """Return a resourceVersion as a number, or 0 if it is not one."""
    return int(text) if text.isdecimal() and len(text) < 19 else 0


@lru_cache(maxsize=1024)
def guess_resource(kind: str, api_version: str) -> str:
    """Return the resource of a kind by the usual rules for plurals, such as `ingresses` for Ingress."""
    name = kind.lower()
    if name.endswith(("s", "x", "ch", "sh")) and name != "endpoints":
        name += "es"
    elif name.endswith("y") and not name.endswith(("ay", "ey", "oy", "uy")):
        name = f"{name[:-1]}ies"
    elif name != "endpoints":
        name += "s"
    return qualify_resource(name, api_version.rpartition("/")[0])


class Kind(NamedTuple):
    """A built-in kind."""

    name: str
    group: str


_GROUPS = {
    "": "Pod Node Namespace Service Endpoints ServiceAccount ReplicationController ResourceQuota LimitRange PersistentVolume "
    "PersistentVolumeClaim",
    "apps": "Deployment ReplicaSet StatefulSet DaemonSet ControllerRevision",
    "batch": "Job CronJob",
    "autoscaling": "HorizontalPodAutoscaler",
    "policy": "PodDisruptionBudget",
    "discovery.k8s.io": "EndpointSlice",
    "scheduling.k8s.io": "PriorityClass",
    "storage.k8s.io": "StorageClass CSINode VolumeAttachment",
}
KINDS = {guess_resource(name, ""): Kind(name, group) for group, names in _GROUPS.items() for name in names.split()}
"""By resource, the kinds that rules about controllers read. Secrets and ConfigMaps are not among them: logs should omit them."""
_KIND_NAMES = {resource: kind.name for resource, kind in KINDS.items()} | {"leases": "Lease"}
_WITH_STATUS = (
    "Pod Node Namespace Service ReplicationController ResourceQuota PersistentVolume PersistentVolumeClaim Deployment ReplicaSet "
    "StatefulSet DaemonSet Job CronJob HorizontalPodAutoscaler PodDisruptionBudget VolumeAttachment"
)
_ENCODED_PARTS = {
    **dict.fromkeys(_WITH_STATUS.split(), ("spec", "status")),
    **dict.fromkeys(("Lease", "Scale", "LimitRange", "CSINode", "CSIDriver"), ("spec",)),
}


@lru_cache(maxsize=1024)
def list_encoded_parts(api_version: str, kind: str) -> tuple[str, ...]:
    """Return the parts that Go encodes even if they are empty. An object without one was trimmed later, as by a log shipper."""
    is_built_in = qualify_resource(kind, api_version.rpartition("/")[0]) == kind
    return _ENCODED_PARTS.get(kind, ()) if is_built_in else ()


def list_trimmed_parts(value: object) -> list[str]:
    """Return the parts that were removed from a decoded object, if it names its type."""
    if not isinstance(value, dict) or "apiVersion" not in value:
        return []
    return [part for part in list_encoded_parts(str(value["apiVersion"]), str(value.get("kind"))) if part not in value]


def is_trimmed_request(body: object, subresource: str) -> bool:
    """Whether a decoded object or patch lacks the part that its request writes."""
    if not isinstance(body, dict):
        return False
    if subresource == "status":
        return "status" not in body
    return not body or "spec" in list_trimmed_parts(body)


def name_kind(resource: str) -> str:
    """Return the kind of a resource, or the resource itself if that is unknown."""
    return _KIND_NAMES.get(resource, resource)


def describe_named_object(resource: str, name: str) -> str:
    """Return how messages refer to an object, such as "pod default/web". Without a name, it is the whole resource."""
    name = name.removeprefix("/")
    return format_object_name(name_kind(resource), name) if name else resource


class Fields(Struct, rename="camel", gc=False, frozen=True):
    """The base of all partial views. It maps snake_case attributes to camelCase JSON fields."""


class Metadata(Fields, frozen=True, omit_defaults=True):
    """The metadata that rules compare from version to version."""

    generation: int = 0
    creation_timestamp: str | None = None
    deletion_timestamp: str | None = None
    deletion_grace_period_seconds: int | None = None
    finalizers: tuple[str, ...] | None = None

    @property
    def is_final(self) -> bool:
        """Whether the object is being deleted, and neither a finalizer nor a grace period keeps it."""
        return self.deletion_timestamp is not None and not self.finalizers and not self.deletion_grace_period_seconds


class DocumentMetadata(Metadata, frozen=True):
    """Metadata that also identifies a version, or a page of a list. The fields that readers do not need may have any type."""

    generation: Any = 0
    creation_timestamp: Any = None
    name: str = ""
    namespace: str = ""
    uid: str = ""
    resource_version: str = ""
    continue_: str = msgspec.field(default="", name="continue")
    remaining_item_count: int | None = None
    labels: Raw = Raw(b"")
    annotations: Raw = Raw(b"")
    owner_references: Raw = Raw(b"")


class Object(Fields, frozen=True):
    """An object of any kind. The subclasses below add fields for some resources."""

    metadata: Metadata = Metadata()


class Parts(Fields, frozen=True):
    """The parts of an object in which a write is compared with its effect. Most return byte for byte, and stay undecoded."""

    spec: Raw = Raw(b"")
    status: Raw = Raw(b"")
    data: Raw = Raw(b"")
    rules: Raw = Raw(b"")
    subjects: Raw = Raw(b"")
    endpoints: Raw = Raw(b"")


class Document(Parts, frozen=True):
    """The body of a response or an event: an object, a list, a Table or a Status."""

    kind: str = ""
    api_version: str = ""
    metadata: DocumentMetadata = DocumentMetadata()
    items: Raw = Raw(b"")
    rows: Raw = Raw(b"")
    details: Raw = Raw(b"")

    def lacks(self, part: str) -> bool:
        """Whether its "spec" or its "status" was trimmed."""
        return not getattr(self, part) and part in list_encoded_parts(self.api_version, self.kind)


class LeaseSpec(Fields, frozen=True, omit_defaults=True):
    """The spec of a Lease. client-go's electors count `lease_transitions`; other electors may not."""

    holder_identity: str | None = None
    lease_duration_seconds: int | None = None
    renew_time: str | None = None
    lease_transitions: int | None = None
    strategy: str | None = None
    """Only a coordinated election has one. Its holder is chosen by the API server, which counts no transitions."""
    preferred_holder: str | None = None


class Lease(Object, frozen=True):
    spec: LeaseSpec = LeaseSpec()


Quantities = dict[str, str | int | float]


class Container(Fields, frozen=True):
    resources: Raw = Raw(b"null")
    restart_policy: str | None = None


class PodSpec(Fields, frozen=True):
    """A pod's node, and the fields whose change may change what it uses of a quota."""

    init_containers: tuple[Container, ...] | None = None
    containers: tuple[Container, ...] | None = None
    active_deadline_seconds: int | None = None
    node_name: str = ""
    priority_class_name: str = ""
    overhead: Quantities | None = None
    resources: Raw = Raw(b"null")


class PodStatus(Fields, frozen=True):
    phase: str = ""


class Pod(Object, frozen=True):
    spec: PodSpec = PodSpec()
    status: PodStatus = PodStatus()


class ServiceSpec(Fields, frozen=True):
    cluster_ip: str = msgspec.field(default="", name="clusterIP")
    cluster_ips: tuple[str, ...] | None = msgspec.field(default=None, name="clusterIPs")
    type: str = ""


class Service(Object, frozen=True):
    spec: ServiceSpec = ServiceSpec()


class ClaimSpec(Fields, frozen=True):
    resources: Raw = Raw(b"null")
    storage_class_name: str | None = None


class VolumeClaim(Object, frozen=True):
    spec: ClaimSpec = ClaimSpec()


class Taint(Fields, frozen=True):
    key: str
    effect: str = ""
    time_added: str | None = None


class NodeSpec(Fields, frozen=True):
    taints: tuple[Taint, ...] | None = None


class Condition(Fields, frozen=True):
    type: str
    status: str = ""
    last_transition_time: str | None = None


class NodeStatus(Fields, frozen=True):
    conditions: tuple[Condition, ...] | None = None
    allocatable: Quantities | None = None


class Node(Object, frozen=True):
    spec: NodeSpec = NodeSpec()
    status: NodeStatus = NodeStatus()


class QuotaStatus(Fields, frozen=True):
    hard: Quantities | None = None
    used: Quantities | None = None


class Quota(Object, frozen=True):
    status: QuotaStatus = QuotaStatus()


# Without `strict`, a number in quotes is read as that number, which is unambiguous.
decode_document = msgspec.json.Decoder(Document, strict=False).decode
decode_object = msgspec.json.Decoder(Object, strict=False).decode
decode_lease = msgspec.json.Decoder(Lease, strict=False).decode

_TYPES: dict[str, type[Object]] = {
    "leases": Lease,
    "pods": Pod,
    "services": Service,
    "nodes": Node,
    "resourcequotas": Quota,
    "persistentvolumeclaims": VolumeClaim,
}
DECODERS: dict[str, Callable[[bytes], Object]] = {
    name: msgspec.json.Decoder(type_, strict=False).decode for name, type_ in _TYPES.items()
}


def has_dry_runs(plural: str, subresource: str) -> bool:
    """Whether clients are taken to send dry runs of edits to a path. GKE omits the query, which alone would tell."""
    if subresource == "status":
        return plural not in ("pods", "nodes")
    return subresource not in ("scale", "binding", "eviction")
