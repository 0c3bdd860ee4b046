"""The schema of the actions in a recording of controllers. steps.py performs only those that have it.

The objects and patches in an action are left to the API server, whose rejections are a part of the recording.
"""

from ipaddress import ip_network
from typing import Any

import msgspec
from msgspec import Struct

from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.recording import Object


class _Metadata(Struct):
    namespace: str = ""


class _Manifest(Struct):
    kind: str
    metadata: _Metadata


class _Create(Struct, forbid_unknown_fields=True):
    object: _Manifest


class _Patch(Struct, forbid_unknown_fields=True):
    kind: str
    name: str
    patch: Any
    subresource: str = ""
    type: str = ""


class _Delete(Struct):
    kind: str
    name: str


class _Evict(Struct, forbid_unknown_fields=True):
    name: str


class _Condition(Struct):
    type: str
    status: str


class _Pod(Struct, rename="camel"):
    name: str
    phase: str = ""
    ready_since: str = ""
    conditions: dict[str, str] | list[_Condition] = []


class _Node(Struct, forbid_unknown_fields=True):
    name: str
    kubelet: str = ""
    registers: bool = False
    labels: Object | None = None
    taints: list[Object] = []
    spec: Object | None = None


class _Wait(Struct, forbid_unknown_fields=True):
    seconds: float


class _Address(Struct):
    type: str
    address: str


class _Instance(Struct, rename="pascal"):
    provider_id: str = msgspec.field(name="ProviderID", default="")
    type: str = ""
    zone: str = ""
    region: str = ""
    address: str = ""
    addresses: list[_Address] | None = None
    shutdown: bool = False
    labels: dict[str, str] | None = None
    additional_labels: dict[str, str] | None = None


class _Route(Struct, rename="pascal"):
    cidr: str = msgspec.field(name="CIDR")
    node: str = ""
    name: str = ""
    blackhole: bool = False

    def __post_init__(self) -> None:
        ip_network(self.cidr, strict=False)


class _CloudState(Struct, rename="pascal"):
    instances: dict[str, _Instance] | None = None
    routes: dict[str, _Route] | list[_Route] | None = None
    refuse: list[str] | Object | None = None


class _Cloud(Struct, forbid_unknown_fields=True):
    set: _CloudState


_SCHEMAS = {
    "create": _Create,
    "patch": _Patch,
    "delete": _Delete,
    "evict": _Evict,
    "pod": _Pod,
    "node": _Node,
    "wait": _Wait,
    "cloud": _Cloud,
}


def read_arguments(action: Object) -> Object:
    """Return the fields of an action other than its `do`. Raises CannotBeJudged if they do not have its schema."""
    arguments = dict(action)
    name = str(arguments.pop("do", None))
    if name not in _SCHEMAS:
        raise CannotBeJudged(f"do: expected create, patch, delete, evict, pod, node, wait or cloud, got {name}")
    try:
        msgspec.convert(arguments, _SCHEMAS[name])
    except msgspec.ValidationError as error:
        raise CannotBeJudged(f"do: expected steps that can be taken: {name}: {error}") from None
    return arguments
