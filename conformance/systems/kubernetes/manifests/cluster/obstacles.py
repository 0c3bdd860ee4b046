"""Determines at which point a new pod fails if a release has removed an object that it refers to.

Without its ServiceAccount, admission rejects the pod. Without its claim, it is never scheduled. Without a ConfigMap or Secret,
its containers do not start. `changing` finds the missing objects for `kubeproof manifests --from`, and the search uses
`Obstacles` to stop the affected pods at the right step.
"""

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
    for removed in missing:
        if removed.reference not in required:
            continue
        kind = removed.reference.target.kind
        if kind in SOURCES:
            obstacles = obstacles._replace(start=removed.message)
        elif kind == "PersistentVolumeClaim":
            obstacles = obstacles._replace(scheduling=removed.message)
        else:
            obstacles = obstacles._replace(creation=removed.message)
    return obstacles
