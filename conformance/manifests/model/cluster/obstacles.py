"""Determines at which point a new pod fails if something that it refers to is missing.

Without its ServiceAccount, admission rejects the pod. Without its claim, it is never scheduled. Without a ConfigMap or Secret,
its containers do not start. `changing`, `ordering` and `resolving` find the missing objects, and the search uses
`Obstacles` to stop the affected pods at the right step. Without the port that its probe names, a pod is never ready.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubeproof.conformance.manifests.problem import Missing
from kubeproof.conformance.run.settings.names import join_nearest
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import SOURCES, find_references
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref


class Obstacle(NamedTuple):
    """What stops a pod, and what to do about it."""

    message: str
    advice: str


class Obstacles(NamedTuple):
    """Why admission rejects a pod, why the scheduler does not bind it, and why the kubelet does not start it."""

    creation: Obstacle | None = None
    scheduling: Obstacle | None = None
    start: Obstacle | None = None


NO_OBSTACLES = Obstacles()


def find_obstacles(missing: Iterable[Missing], workload: Ref, spec: Json) -> Obstacles:
    """Return the obstacles of a pod. A pod that runs is not affected.

    The scheduler binds no pod that names a deleted claim, whether that is terminating or removed. So it makes no difference here
    that a shared LIST of pods can remove the claim too early (findings/claim-lost-under-its-pod.md).
    """
    obstacles = Obstacles(start=find_root_user(spec))
    for removed in list_lacking(missing, workload, spec):
        obstacle = Obstacle(removed.message, removed.advice or _advise_on_reference(removed))
        kind = removed.reference.target.kind
        if kind in SOURCES:
            obstacles = obstacles._replace(start=obstacle)
        elif kind == "PersistentVolumeClaim" or workload.kind == "Pod":  # The search starts with a bare pod already created.
            obstacles = obstacles._replace(scheduling=obstacle)
        else:
            obstacles = obstacles._replace(creation=obstacle)
    return obstacles


def list_lacking(missing: Iterable[Missing], workload: Ref, spec: Json) -> list[Missing]:
    """Return the missing objects and keys that a pod requires."""
    required = {*find_references(workload.namespace, spec)}
    return [entry for entry in missing if entry.reference in required and entry.user in (None, workload)]


def _advise_on_reference(missing: Missing) -> str:
    if missing.class_:
        return f"keep {missing.class_} in the new version, or give new claims a class that it has"
    return f"keep {missing.reference} in the new version, or update the pod templates that refer to it"


def find_failing_probe(spec: Json) -> Obstacle | None:
    """Return why a probe keeps a pod from becoming ready, if it does. A port's name counts only in its own container.

    The kubelet discards the result of such a probe (pkg/kubelet/prober/worker.go), so a liveness probe restarts nothing.
    """
    for container, field, port in list_failing_probes(spec):
        own = next(each for each in (*spec.get("initContainers", ()), *spec["containers"]) if each["name"] == container)
        names = join_nearest(port, [each["name"] for each in own.get("ports", ()) if each.get("name")])
        others = f" (it has {names})" if names else ""
        return Obstacle(
            f"the {field} of its container {container} names the port {port}, which that container lacks{others}",
            "name a port of the same container in the probe, or give the port as a number",
        )
    return None


def list_failing_probes(spec: Json) -> Iterator[tuple[str, str, str]]:
    """Yield the container, the field and the port of each probe whose port is missing."""
    for container in (*spec.get("initContainers", ()), *spec["containers"]):
        names = [port.get("name") for port in container.get("ports", ())]
        for field in ("startupProbe", "readinessProbe"):
            probe = container.get(field, {})
            port = (probe.get("httpGet") or probe.get("tcpSocket") or {}).get("port")
            if isinstance(port, str) and port not in names:
                yield container["name"], field, port


def find_root_user(spec: Json) -> Obstacle | None:
    """Return why the kubelet refuses to create a container (verifyRunAsNonRoot in pkg/kubelet/kuberuntime), if it does."""
    for container in (*spec.get("initContainers", ()), *spec["containers"]):
        context = spec.get("securityContext", {}) | container.get("securityContext", {})
        if context.get("runAsNonRoot") and context.get("runAsUser") == 0:
            return Obstacle(
                f"its container {container['name']} has both runAsNonRoot and runAsUser: 0",
                "give the container another runAsUser, or runAsNonRoot: false",
            )
    return None
