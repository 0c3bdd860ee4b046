"""What keeps a pod from running once a change has removed something that it requires."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.references import SOURCES, find_references
from kubeproof.conformance.systems.kubernetes.manifests.problem import Missing
from kubeproof.conformance.systems.kubernetes.objects.references import Json


class Obstacles(NamedTuple):
    """Why admission rejects a pod, why the scheduler does not bind it, and why the kubelet does not start it."""

    creation: str = ""
    scheduling: str = ""
    start: str = ""


NO_OBSTACLES = Obstacles()


def find_obstacles(missing: Iterable[Missing], namespace: str, spec: Json) -> Obstacles:
    """Return the obstacles of a pod. A pod that runs is not affected.

    A deleted claim stays while a pod uses it, but the scheduler binds no other pod that names it.
    """
    required = {*find_references(namespace, spec)}
    obstacles = NO_OBSTACLES
    for each in missing:
        if each.reference not in required:
            continue
        kind = each.reference.target.kind
        if kind in SOURCES:
            obstacles = obstacles._replace(start=each.message)
        elif kind == "PersistentVolumeClaim":
            obstacles = obstacles._replace(scheduling=each.message)
        else:
            obstacles = obstacles._replace(creation=each.message)
    return obstacles
