"""Summarizes a Kubernetes object in one line, like `kubectl get`, for the state beside a sequence diagram."""

from __future__ import annotations

from kubeproof.impl.apiserver.strategy import Object

SPEC_FIELDS = ("replicas", "parallelism", "completions", "minAvailable", "maxUnavailable", "volumeName")
STATUS_FIELDS = ("readyReplicas", "numberReady", "active", "succeeded", "failed", "disruptionsAllowed")


def summarize_object(value: Object) -> str:
    """Return the fields on which the hazards of a failover depend."""
    metadata = value["metadata"]
    spec = value.get("spec") or {}
    status = value.get("status") or {}
    parts = []
    if metadata.get("deletionTimestamp"):
        parts.append("Terminating")
    elif value["kind"] == "Pod" and "phase" in status:  # The model keeps no other phase up to date.
        parts.append(status["phase"])
    if node := spec.get("nodeName"):
        parts.append(f"on {node}")
    parts += [f"{name} {spec[name]}" for name in SPEC_FIELDS if name in spec]
    for name in STATUS_FIELDS:
        if (count := status.get(name)) is not None:
            parts.append(f"{name} {len(count) if isinstance(count, list) else count}")
    for condition in status.get("conditions") or ():
        if condition["type"] in ("Ready", "Complete", "Failed"):
            parts.append(condition["type"] if condition["status"] == "True" else f"not {condition['type']}")
    parts += [f"taint {taint['key']}:{taint['effect']}" for taint in spec.get("taints") or ()]
    parts += [f"owned by {owner['kind']} {owner['name']}" for owner in metadata.get("ownerReferences") or ()]
    parts += [f"finalizer {name}" for name in metadata.get("finalizers") or ()]
    return ", ".join(parts)
