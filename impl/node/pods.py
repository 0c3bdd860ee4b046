"""What a kubelet does for the containers of a pod: it starts them in order, starts them again, and stops them.

A pod on its node is an immutable value. It exists as long as the node has containers of it, also when the API has no such pod.
"""

from collections.abc import Iterator
from math import inf
from typing import NamedTuple

from kubeproof.impl.client.requests import Object
from kubeproof.impl.node.containers import Container, changed, started, stopped
from kubeproof.impl.node.images import Behaviour, Behaviours, by_name
from kubeproof.impl.node.probes import fails_at, ready_at, started_at

GRACE_S = 30
"""How long containers may take to end, if the pod does not say it."""


class NodePod(NamedTuple):
    """A pod on its node. `containers` are in the order of their start: init containers first.

    `reason` says why the kubelet has ended the pod. `clock_s` is the error of the node's clock when the pod was admitted.
    """

    namespace: str
    name: str
    uid: str
    begun: float
    address: str
    containers: tuple[Container, ...]
    grace_s: float
    clock_s: float
    is_stopping: bool = False
    reason: str = ""
    message: str = ""

    def is_running(self, now: float) -> bool:
        """Whether one of its containers runs."""
        return any(each.is_running(now) for each in self.containers)


class Part(NamedTuple):
    """A container with its specification. `policy` says whether it is started again."""

    spec: Object
    container: Container
    is_init: bool
    policy: str

    @property
    def is_sidecar(self) -> bool:
        """Whether it is an init container that runs beside the others."""
        return self.is_init and self.policy == "Always"

    def lets_others_start(self, now: float) -> bool:
        """Whether the containers that come after this one may start."""
        container, run = self.container, self.container.run
        if not self.is_init:
            return True
        if run is None:
            return False
        if self.is_sidecar:
            return container.is_running(now) and started_at(self.spec, container.how, run) <= now
        return container.has_ended(now) and run.exit_code == 0

    def is_over(self, now: float) -> bool:
        """Whether it has ended for good."""
        return self.container.has_ended(now) and self.container.restarts_at(self.policy) == inf

    def times(self) -> Iterator[float]:
        """When something about it changes, or has changed."""
        container, run = self.container, self.container.run
        if run:
            yield run.ends
            yield container.restarts_at(self.policy)
            for at in (started_at, ready_at, fails_at):
                yield at(self.spec, container.how, run)


def new_pod(pod: Object, address: str, now: float, clock_s: float, behaviours: Behaviours = by_name) -> NodePod:
    """Return an admitted pod, none of whose containers has started yet."""
    metadata, spec = pod["metadata"], pod["spec"]
    containers = [
        Container(each["name"], each["image"], behaviours(pod, each))
        for each in (*(spec.get("initContainers") or ()), *spec["containers"])
    ]
    grace_s = spec.get("terminationGracePeriodSeconds", GRACE_S)
    return NodePod(metadata["namespace"], metadata["name"], metadata["uid"], now, address, tuple(containers), grace_s, clock_s)


def parts(pod: Object, runtime_pod: NodePod) -> list[Part]:
    """The containers of a pod with their specifications."""
    inits, policy = pod["spec"].get("initContainers") or (), pod["spec"].get("restartPolicy", "Always")
    of_inits = "Never" if policy == "Never" else "OnFailure"
    policies = [*(each.get("restartPolicy") or of_inits for each in inits), *(policy for _ in pod["spec"]["containers"])]
    specs = (*inits, *pod["spec"]["containers"])
    return [
        Part(spec, container, number < len(inits), own)
        for number, (spec, container, own) in enumerate(zip(specs, runtime_pod.containers, policies, strict=True))
    ]


def sync_containers(pod: Object, runtime_pod: NodePod, now: float, behaviours: Behaviours = by_name) -> NodePod:
    """Return the pod after the containers that are due have been started, restarted or stopped (SyncPod)."""
    if runtime_pod.is_stopping:
        return runtime_pod
    if runtime_pod.begun + pod["spec"].get("activeDeadlineSeconds", inf) <= now and not is_over(parts(pod, runtime_pod), now):
        reason, message = "DeadlineExceeded", "Pod was active on the node longer than the specified deadline"
        return stop(runtime_pod, now)._replace(reason=reason, message=message)
    containers = []
    may_start = True
    for part in parts(pod, runtime_pod):
        container = part.container
        if may_start:
            container = _sync_container(part, behaviours(pod, part.spec), runtime_pod.grace_s, now)
            may_start = part._replace(container=container).lets_others_start(now)
        containers.append(container)
    runtime_pod = runtime_pod._replace(containers=tuple(containers))
    return stop(runtime_pod, now) if is_over(parts(pod, runtime_pod), now) else runtime_pod


def _sync_container(part: Part, how: Behaviour, grace_s: float, now: float) -> Container:
    container, run = part.container, part.container.run
    if part.spec["image"] != container.image:
        if container.is_running(now):
            return stopped(container, now, grace_s)
        new = container._replace(image=part.spec["image"], how=how)
        return started(new, now) if how.starts else new._replace(run=None, before=run)
    if how != container.how:
        container = changed(container, how, now)
        part, run = part._replace(container=container), container.run
    if run is None:
        return started(container, now) if container.how.starts else container
    if run.ends == inf and fails_at(part.spec, container.how, run) <= now:
        return stopped(container, now, grace_s)
    if container.has_ended(now) and container.restarts_at(part.policy) <= now:
        return started(container, now)
    return container


def is_over(all_parts: list[Part], now: float) -> bool:
    """Whether a pod has done its work, or has failed for good. Its sidecars may still run."""
    has_failed = any(each.is_init and each.is_over(now) and not each.lets_others_start(now) for each in all_parts)
    return has_failed or all(each.is_over(now) for each in all_parts if not each.is_init)


def stop(runtime_pod: NodePod, now: float, grace_s: float | None = None) -> NodePod:
    """The pod after its containers were told to end."""
    grace = runtime_pod.grace_s if grace_s is None else grace_s
    return runtime_pod._replace(containers=tuple(stopped(each, now, grace) for each in runtime_pod.containers), is_stopping=True)


def next_time(pod: Object, runtime_pod: NodePod, now: float) -> float:
    """When something changes by itself; inf: never."""
    deadline = runtime_pod.begun + pod["spec"].get("activeDeadlineSeconds", inf)
    times = [time for part in parts(pod, runtime_pod) for time in part.times()]
    return min((time for time in (deadline, *times) if time > now), default=inf)
