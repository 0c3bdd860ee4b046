"""What an API server makes of an object, for the writes whose responses do not contain the result.

The responses to bindings and evictions never have the object, that of `scale` has a part, and the audit level `Request` has none.
The rules, the specifications and the reference all continue the history of such an object with these functions. Each returns
its argument if that has the effect already.

Patches are not applied here. The reference does that with the schemas of impl/, with which the rules must share no code.
"""

from __future__ import annotations

from datetime import UTC, datetime

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    has_ended,
    is_deleted,
    items,
    node_of,
    parse_epoch_seconds,
)

POLICY_FINALIZERS = {"Foreground": "foregroundDeletion", "Orphan": "orphan"}
ORPHANING = ("jobs", "replicationcontrollers")
"""A deletion of these orphans their pods, unless it names another policy."""
DEFAULT_GRACE_S = 30
LATEST_TIME = datetime(9999, 1, 1, tzinfo=UTC).timestamp()
"""A grace period may be any 64-bit number, but a timestamp has four digits for its year."""


class UnknownEffect(Exception):
    """The recording does not tell what a write has made of its object."""


def bind(pod: Object, node: str, time: float) -> Object:
    """Return a pod after its binding."""
    if node_of(pod):
        return pod
    placed = pod | {"spec": pod.get("spec", {}) | {"nodeName": node}}
    return _set_condition(placed, {"type": "PodScheduled", "status": "True"}, time)


def mark_evicted(pod: Object, time: float) -> Object:
    """Return a pod with the condition that an eviction writes before it deletes. Failure policies of Jobs read it."""
    return _set_condition(pod, {"type": "DisruptionTarget", "status": "True", "reason": "EvictionByEvictionAPI"}, time)


def _set_condition(pod: Object, condition: Object, time: float) -> Object:
    others = [other for other in items(pod, "status", "conditions") if other["type"] != condition["type"]]
    conditions = [*others, condition | {"lastTransitionTime": _format_time(time)}]
    return pod | {"status": (pod.get("status") or {}) | {"conditions": conditions}}


def replace_spec(value: Object, spec: Object) -> Object:
    """Return an object with another spec, which its generation counts."""
    return value if spec == value["spec"] else _count_generation(value | {"spec": spec})


def scale(value: Object, replicas: int) -> Object:
    """Return an object after a write of its subresource `scale`. Raises UnknownEffect."""
    if not isinstance(value.get("spec"), dict):
        raise UnknownEffect("a custom resource may have its replicas anywhere")
    return replace_spec(value, value["spec"] | {"replicas": replicas})


def start_deletion(value: Object, plural: str, body: Object, time: float) -> Object:
    """Return an object after a deletion or an eviction with a body. If the result `is_final`, it is removed next."""
    options = body.get("deleteOptions") or body
    marked = mark_deleted(value, time, _choose_grace_period(value, plural, options.get("gracePeriodSeconds")))
    if not is_deleted(value):
        marked = _count_generation(marked)
        if plural == "namespaces":
            marked = marked | {"status": (marked.get("status") or {}) | {"phase": "Terminating"}}
    finalizer = POLICY_FINALIZERS.get(options.get("propagationPolicy", "Orphan" if plural in ORPHANING else ""))
    if finalizer and finalizer not in finalizers(marked):
        return _set_metadata(marked, {"finalizers": [*finalizers(marked), finalizer]})
    return marked


def _choose_grace_period(value: Object, plural: str, requested_s: int | None) -> int:
    # Only an explicit grace period shortens one that is running, even if the pod has ended (k8s.io/apiserver, BeforeDelete).
    usual_s = at(value, "metadata", "deletionGracePeriodSeconds")
    if not usual_s:
        if plural != "pods" or not node_of(value) or has_ended(value):
            return 0
        usual_s = value["spec"].get("terminationGracePeriodSeconds", DEFAULT_GRACE_S)
    return usual_s if requested_s is None else requested_s


def mark_deleted(value: Object, time: float, grace_s: int) -> Object:
    """Return an object that is being deleted since a time. An earlier deletion keeps its start, and may only be shortened."""
    if is_deleted(value):
        running_s = at(value, "metadata", "deletionGracePeriodSeconds") or 0
        if running_s <= grace_s:
            return value
        time = parse_epoch_seconds(value["metadata"]["deletionTimestamp"]) - running_s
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
