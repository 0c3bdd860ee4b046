"""Reads objects of the API: how they are named, and those parts of their states that properties are about."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Any

import msgspec
from msgspec import Raw, Struct

from kubeproof.conformance.systems.kubernetes.logs.facts import Heartbeat, Lease, Node, Pod, Quota, Service, State

UNREACHABLE = "node.kubernetes.io/unreachable"
NOTHING = Raw(b"{}")


class Metadata(Struct, gc=False):
    name: str = ""
    namespace: str = ""
    uid: str = ""
    resourceVersion: str = ""  # noqa: N815 - as the API names it
    deletionTimestamp: str | None = None  # noqa: N815
    deletionGracePeriodSeconds: int | None = None  # noqa: N815
    finalizers: Raw = Raw(b"")


class Object(Struct):
    """Any object. Its states are decoded only where a property is about them."""

    kind: str = ""
    apiVersion: str = ""  # noqa: N815
    metadata: Metadata | None = None
    spec: Raw = NOTHING
    status: Raw = NOTHING  # a text in a Status
    details: Raw = NOTHING  # in the Status that answers a deletion


def version_of(text: str) -> int:
    """A resourceVersion as a number, or 0 if it is not one."""
    return int(text) if text.isdecimal() and len(text) < 19 else 0


def is_removed(metadata: Metadata) -> bool:
    """Whether a deletion with this answer has removed the object, not only marked it."""
    if metadata.deletionTimestamp is None:
        return True
    return metadata.deletionGracePeriodSeconds == 0 and len(metadata.finalizers) == 0


@lru_cache(maxsize=1024)
def resource_named(resource: str, group: str) -> str:
    """The resource, with its group if it is not one of Kubernetes' own: custom resources may have the same names."""
    return resource if "." not in group or group.endswith(".k8s.io") else f"{resource}.{group}"


def resource_of(kind: str, api_version: str) -> str:
    """The resource of a kind, named as most are."""
    name = kind.lower()
    if name.endswith(("s", "x", "ch", "sh")) and name != "endpoints":
        name += "es"
    elif name.endswith("y") and not name.endswith(("ay", "ey", "oy", "uy")):
        name = f"{name[:-1]}ies"
    elif name != "endpoints":
        name += "s"
    return resource_named(name, api_version.rpartition("/")[0])


# ---- states


class _Lease(Struct):
    holderIdentity: str | None = None  # noqa: N815
    leaseDurationSeconds: int | None = None  # noqa: N815
    renewTime: str | None = None  # noqa: N815
    leaseTransitions: int | None = None  # noqa: N815


class _Pod(Struct):
    nodeName: str = ""  # noqa: N815


class _Service(Struct):
    clusterIP: str = ""  # noqa: N815
    clusterIPs: tuple[str, ...] = ()  # noqa: N815


class _Taint(Struct):
    key: str
    effect: str = ""
    timeAdded: str | None = None  # noqa: N815


class _Node(Struct):
    taints: tuple[_Taint, ...] | None = ()


class _Condition(Struct):
    type: str
    status: str = ""
    lastTransitionTime: str | None = None  # noqa: N815


class _NodeStatus(Struct):
    conditions: tuple[_Condition, ...] | None = ()


class _Quota(Struct):
    hard: dict[str, str] = {}
    used: dict[str, str] = {}


def _decoder(type_: Any) -> Callable[[Raw], Any]:
    return msgspec.json.Decoder(type_).decode


_lease, _pod, _service, _node, _node_status, _quota = map(_decoder, (_Lease, _Pod, _Service, _Node, _NodeStatus, _Quota))


def _lease_of(spec: Raw, _status: Raw) -> Lease | Heartbeat:
    lease = _lease(spec)
    seconds, renewed = lease.leaseDurationSeconds or 0, lease.renewTime or ""
    if lease.leaseTransitions is None:  # it is counted only where the holder is elected
        return Heartbeat(seconds, renewed)
    return Lease(lease.holderIdentity or "", seconds, renewed, lease.leaseTransitions)


def _pod_of(spec: Raw, _status: Raw) -> Pod:
    return Pod(_pod(spec).nodeName)


def _service_of(spec: Raw, _status: Raw) -> Service:
    service = _service(spec)
    addresses = service.clusterIPs or (service.clusterIP,)
    return Service(tuple([each for each in addresses if each not in ("", "None")]))


def _node_of(spec: Raw, status: Raw) -> Node:
    taints, conditions = _node(spec).taints or (), _node_status(status).conditions or ()
    return Node(
        next((each.timeAdded or "" for each in taints if each.key == UNREACHABLE and each.effect == "NoExecute"), None),
        next((each.lastTransitionTime or "" for each in conditions if (each.type, each.status) == ("Ready", "Unknown")), None),
    )


def _quota_of(_spec: Raw, status: Raw) -> Quota:
    quota = _quota(status)
    return Quota(quota.hard, quota.used)


_STATES: dict[str, Callable[[Raw, Raw], State]] = {
    "leases": _lease_of,
    "pods": _pod_of,
    "services": _service_of,
    "nodes": _node_of,
    "resourcequotas": _quota_of,
}


def state_of(resource: str, object_: Object) -> State | None:
    """The state of an object, or None if no property is about its resource. Raises ValidationError."""
    decode = _STATES.get(resource)
    return decode(object_.spec, object_.status) if decode else None
