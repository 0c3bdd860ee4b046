"""What an API server makes of an object, for the writes whose responses do not contain the result.

The responses to bindings and evictions never have the object, that of `scale` has a part, and the audit level `Request` has none.
The rules, the specifications and the reference all continue the history of such an object with these functions. Each returns
its argument if that has the effect already.

Patches are not applied here. The reference does that with the schemas of impl/, with which the rules must share no code.
"""

from datetime import UTC, datetime

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has_ended,
    is_deleted,
    node_of,
    parse_epoch_seconds,
)
from kubeproof.conformance.systems.kubernetes.objects.partial import DELETION, GRACE_PERIOD

DEFAULT_GRACE_S = 30
LATEST_TIME = datetime(9999, 1, 1, tzinfo=UTC).timestamp()
"""A grace period may be any 64-bit number, but a timestamp has four digits for its year."""


class UnknownEffect(Exception):
    """The recording does not tell what a write has made of its object."""


def bind(pod: Object, node: str) -> Object:
    """Return a pod with the node of its binding."""
    return pod if node_of(pod) else pod | {"spec": pod.get("spec", {}) | {"nodeName": node}}


def replace_spec(value: Object, spec: Object) -> Object:
    """Return an object with another spec, which its generation counts."""
    return value if spec == value["spec"] else _count_generation(value | {"spec": spec})


def scale(value: Object, replicas: int) -> Object:
    """Return an object after a write of its subresource `scale`. Raises UnknownEffect."""
    if not isinstance(value.get("spec"), dict):
        raise UnknownEffect("a custom resource may have its replicas anywhere")
    return replace_spec(value, value["spec"] | {"replicas": replicas})


def start_deletion(value: Object, plural: str, time: float, requested_grace_s: int | None) -> Object:
    """Return an object after a deletion or an eviction. If the result `is_final`, the same request removes it."""
    marked = mark_deleted(value, time, _choose_grace_period(value, plural, requested_grace_s))
    if is_deleted(value):
        return marked
    if plural == "namespaces" and "status" in marked:
        marked = marked | {"status": marked["status"] | {"phase": "Terminating"}}
    return _count_generation(marked)


def _choose_grace_period(value: Object, plural: str, requested_s: int | None) -> int:
    # Only an explicit grace period shortens one that is running, even if the pod has ended (k8s.io/apiserver, BeforeDelete).
    usual_s: int | None = at(value, *GRACE_PERIOD)
    if not usual_s:
        if plural != "pods" or not node_of(value) or has_ended(value):
            return 0
        usual_s = at(value, "spec", "terminationGracePeriodSeconds")
    if requested_s is None:
        return DEFAULT_GRACE_S if usual_s is None else usual_s
    return 1 if requested_s < 0 else requested_s


def mark_deleted(value: Object, time: float, grace_s: int) -> Object:
    """Return an object that is being deleted since a time. An earlier deletion keeps its start, and may only be shortened.

    Since 1.33, a shortened period that has already passed ends at the time of the request, and counts as 1 s unless it is 0. The
    release of a log may be unknown, so this keeps the earlier start. Both agree on whether a grace period keeps the object.
    """
    if is_deleted(value):
        running_s = at(value, *GRACE_PERIOD) or 0  # A namespace has none.
        if running_s <= grace_s:
            return value
        time = parse_epoch_seconds(at(value, *DELETION)) - running_s
    return _set_metadata(value, {"deletionTimestamp": _format_time(time + grace_s), "deletionGracePeriodSeconds": grace_s})


def is_final(value: Object) -> bool:
    """Whether an object is being deleted, and neither a finalizer nor a grace period keeps it."""
    metadata = value["metadata"]
    if "deletionTimestamp" not in metadata or metadata.get("deletionGracePeriodSeconds") or metadata.get("finalizers"):
        return False
    return value.get("kind") != "Namespace" or not at(value, "spec", "finalizers")


def _count_generation(value: Object) -> Object:
    generation = value["metadata"].get("generation")
    return value if generation is None else _set_metadata(value, {"generation": generation + 1})


def _set_metadata(value: Object, fields: Object) -> Object:
    return value | {"metadata": value["metadata"] | fields}


def _format_time(time: float) -> str:
    return datetime.fromtimestamp(min(max(time, 0), LATEST_TIME), UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
