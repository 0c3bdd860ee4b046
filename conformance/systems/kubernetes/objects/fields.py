"""Accessors for Kubernetes objects in JSON form: metadata, conditions, quantities, selectors and tolerations.

The rules are written in terms of these functions, as in `node_of(pod)` or `has(pod, "Ready")`. Most of them accept a missing
field, and many a missing object.

`impl/` has similar helpers, but this module deliberately shares no code with them. A rule that used the reference's selector
matching, for example, could not find a mistake in it.
"""

import re
from collections.abc import Mapping
from datetime import datetime
from fractions import Fraction
from functools import lru_cache
from math import ceil, floor
from typing import Any

from msgspec import ValidationError

Object = dict[str, Any]
ZONE = "topology.kubernetes.io/zone"
ROLE = "node-role.kubernetes.io/"
CONTROL_PLANE_ROLES = (f"{ROLE}control-plane", f"{ROLE}controlplane", f"{ROLE}master")
HOSTNAME = "kubernetes.io/hostname"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"

_QUANTITY = re.compile(r"([+-]?(?:\d{1,30}\.?\d{0,30}|\.\d{1,30}))(?:[eE]([+-]?\d{1,2})|([KMGTPE]i|[numkMGTPE])?)")
_FACTORS = {suffix: Fraction(1000) ** power for power, suffix in enumerate(["n", "u", "m", None, *"kMGTPE"], -3)}
_FACTORS |= {f"{letter}i": Fraction(1024) ** power for power, letter in enumerate("KMGTPE", 1)}
READ_ERRORS = (LookupError, TypeError, AttributeError, ValueError, ArithmeticError, AssertionError, RecursionError)
"""What an invalid object may cause. Bugs cause the same, so a handler must raise it again unless validity.py finds one."""


def at(value: Any, *path: str) -> Any:
    """Return a nested field, or None if the path is absent or crosses a non-map value, as it may in a custom object."""
    for field in path:
        if not isinstance(value, dict):
            return None
        value = value.get(field)
    return value


def items(value: Any, *path: str) -> list[Any]:
    """Return a nested list, which is empty if it is absent."""
    for field in path:
        if not isinstance(value, dict):
            return []
        value = value.get(field)
    return value or []


def name(value: Object) -> str:
    """Return the name of an object."""
    return str(value["metadata"]["name"])


def namespace(value: Object) -> str:
    """Return the namespace of an object, or "" if it has none."""
    return str(value["metadata"].get("namespace", ""))


def uid(value: Object) -> str:
    """Return the UID of an object."""
    return str(value["metadata"].get("uid", ""))


@lru_cache(maxsize=1024)
def qualify_resource(resource: str, group: str) -> str:
    """Return a resource's name, with its group unless it is built in: custom resources and metrics may reuse built-in names."""
    is_own = "." not in group or (group.endswith(".k8s.io") and not group.endswith("metrics.k8s.io"))
    return resource if is_own else f"{resource}.{group}"


def labels(value: Object | None) -> dict[str, str]:
    """Return the labels of an object."""
    metadata = value.get("metadata") if value else None
    return (metadata.get("labels") if metadata else None) or {}


def owners(value: Object | None) -> list[Object]:
    """Return the owner references of an object."""
    return (value["metadata"].get("ownerReferences") or []) if value else []


def finalizers(value: Object | None) -> list[str]:
    """Return the finalizers of an object."""
    return (value["metadata"].get("finalizers") or []) if value else []


def controller(value: Object | None) -> str:
    """Return the UID of the owner that controls an object, or ""."""
    for owner in owners(value):
        if owner.get("controller"):
            return str(owner["uid"])
    return ""


def is_deleted(value: Object | None) -> bool:
    """Whether an object is absent, or has a deletion timestamp."""
    return value is None or value["metadata"].get("deletionTimestamp") is not None


def condition(value: Object | None, type_: str) -> Object:
    """Return a condition of an object, which is empty if it is absent."""
    conditions: list[Object] = items(value, "status", "conditions")
    for found in conditions:
        if found.get("type") == type_:
            return found
    return {}


def has(value: Object | None, type_: str) -> bool:
    """Whether a condition of an object is true."""
    return condition(value, type_).get("status") == "True"


def node_of(pod: Object | None) -> str:
    """Return the node to which a pod is bound, or ""."""
    spec = pod.get("spec") if pod else None
    node = spec.get("nodeName") if isinstance(spec, dict) else None
    return node if isinstance(node, str) else ""


def has_ended(pod: Object) -> bool:
    """Whether a pod has succeeded or failed."""
    status = pod.get("status")
    return isinstance(status, dict) and status.get("phase") in ("Succeeded", "Failed")


def is_active(pod: Object) -> bool:
    """Whether a pod counts as a replica of its workload: it has not finished and is not being deleted."""
    return not is_deleted(pod) and not has_ended(pod)


def is_release_since(node: Object, release: tuple[int, int]) -> bool:
    """Whether the control plane is of a release or a later one. It is assumed to be as old as a node's kubelet."""
    version = re.match(r"v?(\d+)\.(\d+)", at(node, "status", "nodeInfo", "kubeletVersion") or "")
    return version is None or (int(version[1]), int(version[2])) >= release


def is_healthy(pod: Object | None) -> bool:
    """Whether a pod is ready, and is not being deleted."""
    return not is_deleted(pod) and has(pod, "Ready")


def is_available(pod: Object | None, workload: Object, now: float) -> bool:
    """Whether a pod has been healthy for the minReadySeconds of its workload."""
    least_s = workload["spec"].get("minReadySeconds")
    if not least_s:
        return is_healthy(pod)
    since = condition(pod, "Ready").get("lastTransitionTime")
    return is_healthy(pod) and since is not None and parse_epoch_seconds(since) + least_s <= now


def image(pod: Object) -> str:
    """Return the image of the first container of a pod or a template, which tells the templates of a script apart."""
    return str(pod["spec"]["containers"][0]["image"])


def is_sidecar(container: Object) -> bool:
    """Whether an init container is a sidecar, which keeps running with the main containers."""
    return container.get("restartPolicy") == "Always"


def make_template_key(workload: Object) -> tuple[object, ...]:
    """Return a value for comparing the pod templates of workloads. It ignores the hash label that a Deployment adds."""
    template = at(workload, "spec", "template")
    own_labels = {key: value for key, value in labels(template).items() if key != "pod-template-hash"}
    return own_labels, at(template, "metadata", "annotations") or {}, at(template, "spec")


def list_claim_names(pod: Object) -> list[str]:
    """Return the names of the claims that a pod uses."""
    volumes = items(pod, "spec", "volumes")
    ephemeral = [f"{name(pod)}-{volume['name']}" for volume in volumes if "ephemeral" in volume]
    return [claim for volume in volumes if (claim := at(volume, "persistentVolumeClaim", "claimName"))] + ephemeral


@lru_cache(maxsize=4096)
def parse_amount(quantity: str | float | None) -> Fraction:
    """Return the value of a quantity such as 500m, 1.5Gi or 1e3. An absent one is 0. Raises ValidationError."""
    found = _QUANTITY.fullmatch(str(quantity or 0))
    if found is None:
        raise ValidationError(f"expected a quantity such as 500m or 2Gi, got {quantity!r}")
    return Fraction(found[1]) * Fraction(10) ** int(found[2] or 0) * _FACTORS[found[3]]


@lru_cache(maxsize=4096)
def resolve_pod_limit(limit: int | str, total: int, *, rounds_up: bool) -> int:
    """Return the number of pods that a limit allows, which may be a percentage of a total."""
    if isinstance(limit, int):
        return limit
    share = Fraction(int(limit.removesuffix("%")) * total, 100)
    return ceil(share) if rounds_up else floor(share)


@lru_cache(maxsize=4096)
def parse_epoch_seconds(timestamp: str) -> float:
    """Return a time in seconds since 1970."""
    return datetime.fromisoformat(timestamp).timestamp()


def selects(selector: Object | None, given: Mapping[str, str]) -> bool:
    """Whether a label selector matches labels. An absent selector matches nothing, and an empty one everything."""
    if selector is None or not (selector.get("matchLabels") or {}).items() <= given.items():
        return False
    requirements = selector.get("matchExpressions")
    return not requirements or all(meets(requirement, given) for requirement in requirements)


def meets(requirement: Object, given: Mapping[str, str]) -> bool:
    """Whether labels or fields meet one requirement of a selector."""
    operator: str = requirement["operator"]
    value = given.get(requirement["key"])
    if operator in ("Exists", "DoesNotExist"):
        return (value is not None) == (operator == "Exists")
    values = items(requirement, "values")
    if operator in ("In", "NotIn"):
        return (value in values) == (operator == "In")
    return len(values) == 1 and _meets_bound(value, operator, values[0])


def _meets_bound(value: str | None, operator: str, bound: str | None) -> bool:
    """Whether a value is greater ("Gt") or less ("Lt") than a bound. This is false unless both are integers."""
    try:
        difference = int(value or "") - int(bound or "")
    except ValueError:
        return False
    return difference > 0 if operator == "Gt" else difference < 0


def matches_node_terms(node: Object, selector: Object | None) -> bool:
    """Whether a term of a node selector matches a node. An absent selector matches all nodes, and an empty term none."""
    if selector is None:
        return True
    for term in items(selector, "nodeSelectorTerms"):
        outcomes = [meets(requirement, labels(node)) for requirement in items(term, "matchExpressions")]
        outcomes += [meets(requirement, {"metadata.name": name(node)}) for requirement in items(term, "matchFields")]
        if outcomes and all(outcomes):
            return True
    return False


def selects_node(pod: Object, node: Object) -> bool:
    """Whether the node selector and the required node affinity of a pod or a template match a node."""
    has_labels = selects({"matchLabels": at(pod, "spec", "nodeSelector")}, labels(node))
    return has_labels and matches_node_terms(node, at(pod, "spec", "affinity", "nodeAffinity", REQUIRED))


def find_tolerations(pod: Object, taint: Object) -> list[Object]:
    """Return the tolerations of a pod or a template that match a taint."""
    return [toleration for toleration in items(pod, "spec", "tolerations") if _tolerates(toleration, taint)]


def _tolerates(toleration: Object, taint: Object) -> bool:
    if toleration.get("key") not in (None, "", taint["key"]) or toleration.get("effect") not in (None, "", taint["effect"]):
        return False
    operator = toleration.get("operator")
    if operator in ("Gt", "Lt"):
        return _meets_bound(taint.get("value"), operator, toleration.get("value"))
    return operator == "Exists" or (toleration.get("value") or "") == (taint.get("value") or "")


def taints(node: Object | None, *effects: str) -> list[Object]:
    """Return the taints of a node that have one of these effects."""
    return [taint for taint in items(node, "spec", "taints") if taint["effect"] in effects]
