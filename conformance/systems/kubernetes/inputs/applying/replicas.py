"""Works out how many replicas a workload really has once its manifest is applied.

Charts with a HorizontalPodAutoscaler usually omit `replicas`, and the API server's default of 1 would be misleading. So a
workload without the field keeps the number that the cluster has, and every number is clamped to its autoscaler's limits.
`kubeproof manifests` and `kubeproof schedule` both start from these numbers.
"""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.strategy import Object


def find_autoscalers(objects: Iterable[Found]) -> dict[Ref, Object]:
    """Return the spec of the autoscaler of each workload that has one."""
    return {
        Ref(target.get("kind", ""), found.ref.namespace, target.get("name", "")): found.value["spec"]
        for found in objects
        if (target := found.value.get("spec", {}).get("scaleTargetRef"))
    }


def resolve_replicas(objects: Sequence[Found], present: Mapping[Ref, int]) -> Iterator[Found]:
    """Yield the objects with their effective replicas. A manifest without the field keeps what is `present` in the cluster."""
    limits = find_autoscalers(objects)
    for found in objects:
        spec = found.value.get("spec", {})
        if found.is_saved or found.origin is None or spec.get("replicas", 0) <= 0:  # An autoscaler leaves 0 replicas alone.
            yield found
            continue
        is_written = (json.loads(found.origin.text).get("spec") or {}).get("replicas") is not None
        replicas = spec["replicas"] if is_written else present.get(found.ref, spec["replicas"])
        if limit := limits.get(found.ref):
            replicas = max(min(replicas, limit.get("maxReplicas", 0)), limit.get("minReplicas", 1))
        yield found._replace(value=found.value | {"spec": spec | {"replicas": replicas}})


def collect_replicas(objects: Iterable[Found]) -> dict[Ref, int]:
    """Return the replicas of each object that has this field."""
    return {found.ref: found.value["spec"]["replicas"] for found in objects if "replicas" in found.value.get("spec", {})}
