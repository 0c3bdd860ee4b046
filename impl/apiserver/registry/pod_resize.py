"""Resizing: a pod that runs gets more or less CPU and memory (kubernetes, ValidatePodResize and dropNonResizeUpdates)."""

from collections.abc import Iterator
from typing import Any

from kubeproof.impl.apiserver.amounts import QOS
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value
from kubeproof.impl.apiserver.registry.pod_annotations import MIRROR
from kubeproof.impl.apiserver.registry.pod_resources import quality_of_service
from kubeproof.impl.apiserver.strategy import Object

KINDS = ("containers", "initContainers")
PARTS = ("resources", "resizePolicy")


def resized(spec: Object, old: Object) -> Object:
    """The old specification with new resources, if it is of the same containers."""
    if any(len(spec.get(kind) or ()) != len(old.get(kind) or ()) for kind in KINDS):
        return spec
    result = old | ({"resources": spec["resources"]} if spec.get("resources") else {})
    for kind in KINDS:
        containers, before = spec.get(kind) or [], old.get(kind) or []
        if not before:
            continue
        is_same = [each.get("name") for each in containers] == [each.get("name") for each in before]
        result[kind] = [*map(_with_parts, before, containers)] if is_same else containers
    return result


def _with_parts(container: Object, changed: Object) -> Object:
    parts = {name: changed.get(name) for name in PARTS}
    return {name: value for name, value in (container | parts).items() if value is not None}


def problems(pod: Object, old_pod: Object) -> Iterator[Cause]:
    """Problems with a resize, which keeps the quality of service."""
    spec, old = pod["spec"], old_pod["spec"]
    if MIRROR in (old_pod["metadata"].get("annotations") or {}) or (old.get("os") or {}).get("name") == "windows":
        yield forbidden_field("[]", "static and windows pods cannot be resized")
        return
    if quality_of_service(spec) != (old_pod["status"].get("qosClass") or quality_of_service(old)):
        yield invalid_value("spec", spec, "Pod QOS Class may not change as a result of resizing")
    running = [each for each in old_pod["status"].get("containerStatuses") or () if "running" in (each.get("state") or {})]
    if running and running[0].get("resources") is None:
        yield forbidden_field("spec", "Pod running on node without support for resize")
    yield from _resources(spec, old, "spec.resources")
    order = [*_order(spec, old)]
    yield from order
    for kind in KINDS if not order else ():
        for number, (container, before) in enumerate(zip(spec.get(kind) or (), old.get(kind) or (), strict=True)):
            if kind == "containers" or before.get("restartPolicy") == "Always":
                yield from _resources(container, before, f"spec.{kind}[{number}].resources")
            elif any((container.get(name) or None) != (before.get(name) or None) for name in PARTS):
                yield forbidden_field("spec", "resources for non-sidecar init containers are immutable")


def _order(spec: Object, old: Object) -> Iterator[Cause]:
    for kind in KINDS:
        containers, before = spec.get(kind) or [], old.get(kind) or []
        if len(containers) != len(before):
            yield forbidden_field(f"spec.{kind}", f"{kind} may not be added or removed on resize")
            continue
        for number, (container, known) in enumerate(zip(containers, before, strict=True)):
            if container.get("name") != known.get("name"):
                yield forbidden_field(f"spec.{kind}[{number}].name", f"{kind} may not be renamed or reordered on resize")


def _resources(value: Object, old: Object, field: str) -> Iterator[Cause]:
    """Amounts of CPU and memory may change, but not disappear."""
    resources, before = value.get("resources") or {}, old.get("resources") or {}
    for kind in ("requests", "limits"):
        if not (before.get(kind) or {}).keys() <= (resources.get(kind) or {}).keys():
            yield forbidden_field(f"{field}.{kind}", f"resource {kind} cannot be removed")
        if _others(resources.get(kind)) != _others(before.get(kind)):
            yield forbidden_field("spec", "only cpu and memory resources are mutable")


def _others(amounts: dict[str, Any] | None) -> dict[str, Any]:
    return {name: amount for name, amount in (amounts or {}).items() if name not in QOS}
