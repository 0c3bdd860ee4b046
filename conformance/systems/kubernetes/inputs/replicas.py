"""How many replicas a workload has once it is applied. Charts with an autoscaler leave the number out."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.strategy import Object


def autoscalers(objects: Iterable[Found]) -> dict[Ref, Object]:
    """The specification of the autoscaler of each workload that has one."""
    return {
        Ref(target.get("kind", ""), each.ref.namespace, target.get("name", "")): each.value["spec"]
        for each in objects
        if (target := each.value.get("spec", {}).get("scaleTargetRef"))
    }


def scaled(objects: Sequence[Found], present: Mapping[Ref, int]) -> Iterator[Found]:
    """The objects with their replicas. A manifest without the field keeps what is `present` in the cluster."""
    limits = autoscalers(objects)
    for each in objects:
        spec = each.value.get("spec", {})
        if each.is_saved or each.origin is None or spec.get("replicas", 0) <= 0:  # An autoscaler leaves 0 replicas alone.
            yield each
            continue
        is_written = (json.loads(each.origin.text).get("spec") or {}).get("replicas") is not None
        replicas = spec["replicas"] if is_written else present.get(each.ref, spec["replicas"])
        if limit := limits.get(each.ref):
            replicas = max(min(replicas, limit.get("maxReplicas", 0)), limit.get("minReplicas", 1))
        yield each._replace(value=each.value | {"spec": spec | {"replicas": replicas}})


def replicas_of(objects: Iterable[Found]) -> dict[Ref, int]:
    """The replicas of the workloads that have some."""
    return {each.ref: each.value["spec"]["replicas"] for each in objects if "replicas" in each.value.get("spec", {})}
