"""Reads the fields of objects for rules. It shares no code with impl/, whose mistakes it would repeat."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import datetime
from fractions import Fraction
from math import ceil, floor
from typing import Any

Object = dict[str, Any]
ZONE = "topology.kubernetes.io/zone"
UNITS: dict[str, int | Fraction] = {"": 1, "m": Fraction(1, 1000), "Mi": 2**20, "Gi": 2**30}


def at(value: Any, *path: str) -> Any:
    """Return a nested field, or None if it is absent."""
    for field in path:
        value = value.get(field) if value else None
    return value


def items(value: Any, *path: str) -> list[Any]:
    """Return a nested list, which is empty if it is absent."""
    return at(value, *path) or []


def name(value: Object) -> str:
    """Return the name of an object."""
    return str(value["metadata"]["name"])


def namespace(value: Object) -> str:
    """Return the namespace of an object, or "" if it has none."""
    return str(value["metadata"].get("namespace", ""))


def uid(value: Object) -> str:
    """Return the UID of an object."""
    return str(value["metadata"].get("uid", ""))


def labels(value: Object | None) -> dict[str, str]:
    """Return the labels of an object."""
    return at(value, "metadata", "labels") or {}


def owners(value: Object | None) -> list[Object]:
    """Return the owner references of an object."""
    return items(value, "metadata", "ownerReferences")


def finalizers(value: Object | None) -> list[str]:
    """Return the finalizers of an object."""
    return items(value, "metadata", "finalizers")


def controller(value: Object | None) -> str:
    """Return the UID of the owner that controls an object, or ""."""
    return next((owner["uid"] for owner in owners(value) if owner.get("controller")), "")


def is_deleted(value: Object | None) -> bool:
    """Whether an object is absent, or has a deletion timestamp."""
    return value is None or "deletionTimestamp" in value["metadata"]


def condition(value: Object | None, type_: str) -> Object:
    """Return a condition of an object, which is empty if it is absent."""
    return next((found for found in items(value, "status", "conditions") if found["type"] == type_), {})


def has(value: Object | None, type_: str) -> bool:
    """Whether a condition of an object is true."""
    return condition(value, type_).get("status") == "True"


def node_of(pod: Object | None) -> str:
    """Return the node to which a pod is bound, or ""."""
    return at(pod, "spec", "nodeName") or ""


def has_ended(pod: Object) -> bool:
    """Whether a pod has succeeded or failed."""
    return at(pod, "status", "phase") in ("Succeeded", "Failed")


def is_active(pod: Object) -> bool:
    """Whether a pod counts for its workload."""
    return not is_deleted(pod) and not has_ended(pod)


def is_healthy(pod: Object | None) -> bool:
    """Whether a pod is ready, and is not being deleted."""
    return not is_deleted(pod) and has(pod, "Ready")


def is_available(pod: Object | None, workload: Object, now: float) -> bool:
    """Whether a pod has been healthy for the minReadySeconds of its workload."""
    least_s = workload["spec"].get("minReadySeconds")
    return is_healthy(pod) and (not least_s or seconds(condition(pod, "Ready")["lastTransitionTime"]) + least_s <= now)


def image(pod: Object) -> str:
    """Return the image of the first container of a pod or a template, which tells the templates of a script apart."""
    return str(pod["spec"]["containers"][0]["image"])


def claims(pod: Object) -> list[str]:
    """Return the names of the claims that a pod uses."""
    volumes = items(pod, "spec", "volumes")
    ephemeral = [f"{name(pod)}-{volume['name']}" for volume in volumes if "ephemeral" in volume]
    return [claim for volume in volumes if (claim := at(volume, "persistentVolumeClaim", "claimName"))] + ephemeral


def amount(quantity: str | None) -> Fraction:
    """Return the value of a quantity. An absent one is 0."""
    found = re.fullmatch(r"(\d+)(\D*)", quantity or "0")
    assert found is not None, quantity
    return Fraction(int(found[1]) * UNITS[found[2]])


def pods_of(limit: int | str, total: int, *, rounds_up: bool) -> int:
    """Return the number of pods that a limit allows, which may be a percentage of a total."""
    if isinstance(limit, int):
        return limit
    share = Fraction(int(limit.removesuffix("%")) * total, 100)
    return ceil(share) if rounds_up else floor(share)


def seconds(timestamp: str) -> float:
    """Return a time in seconds since 1970."""
    return datetime.fromisoformat(timestamp).timestamp()


def selects(selector: Object | None, given: Mapping[str, str]) -> bool:
    """Whether a label selector, or a term of a node selector, matches labels. An absent selector matches nothing."""
    if selector is None:
        return False
    has_labels = (selector.get("matchLabels") or {}).items() <= given.items()
    return has_labels and all(_meets(requirement, given) for requirement in items(selector, "matchExpressions"))


def _meets(requirement: Object, given: Mapping[str, str]) -> bool:
    value, values = given.get(requirement["key"]), items(requirement, "values")
    match requirement["operator"]:
        case "Gt":
            return value is not None and int(value) > int(values[0])
        case "Lt":
            return value is not None and int(value) < int(values[0])
    outcomes = {"In": value in values, "NotIn": value not in values, "Exists": value is not None, "DoesNotExist": value is None}
    return outcomes[requirement["operator"]]


def tolerations(pod: Object, taint: Object) -> list[Object]:
    """Return the tolerations of a pod that match a taint."""
    return [
        toleration
        for toleration in items(pod, "spec", "tolerations")
        if toleration.get("key", taint["key"]) == taint["key"]
        and toleration.get("effect", taint["effect"]) == taint["effect"]
        and (toleration.get("operator") == "Exists" or toleration.get("value") == taint.get("value"))
    ]


def taints(node: Object | None, *effects: str) -> list[Object]:
    """Return the taints of a node that have one of these effects."""
    return [taint for taint in items(node, "spec", "taints") if taint["effect"] in effects]
