"""Computes how much time a workload gives its programs to start and to stop, and its routers to follow.

The search has no clock, and no manifest says how long a program or a router needs. But the kubelet's side follows from the
manifest, so `withdrawals` can warn if a change shortens such a limit. Each limit is the time that is safe in every run.
Paths of Go files are in Kubernetes' pkg/kubelet.

Of a hook, only the action `sleep` and commands such as `sleep 10` count. A preStop hook that shows no sleep, such as a script
of the image, gets a warning only if you remove it. A change of `replicas` alone shortens no limit.
"""

from collections.abc import Iterator
from enum import Enum
from math import ceil, inf
from typing import NamedTuple

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.traffic import find_serving
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping, list_texts
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.node.scripts import outcome, sum_sleeps

Keys = tuple[Key, ...]
TEMPLATE: Keys = ("spec", "template", "spec")
OTHER_POD_PATHS: dict[str, Keys] = {"Pod": ("spec",), "CronJob": ("spec", "jobTemplate", *TEMPLATE)}
GATES = (*TEMPLATE, "readinessGates")
GRACE_PERIOD = "terminationGracePeriodSeconds"
GRACE_MIN_S = 2
"""A container gets this long after SIGTERM, even if its hook has used up the grace period (`minimumGracePeriodInSeconds`)."""
READYING_PROBES = ("readinessProbe", "startupProbe")
GATE_INJECTION = "elbv2.k8s.aws/pod-readiness-gate-inject"
"""The label of a namespace to whose pods the AWS Load Balancer Controller adds a readiness gate."""


class Allowance(Enum):
    """What a limit gives time for. The value completes "the time that", with the name of a container."""

    START = "the container {} has to start before a probe may restart it"
    SERVE = "the container {} has to start before it gets requests"
    DROP = "routers have to drop a deleted pod before the container {} gets SIGTERM"
    FINISH = "the container {} of a deleted pod has to finish its requests before SIGKILL"
    ADD = "a load balancer has to add a new pod before a rollout deletes the last old one"


class TimeLimit(NamedTuple):
    """The time that a workload allows for something. It is infinite if nothing limits that."""

    allowance: Allowance
    container: str
    """It is empty for a limit of the whole workload."""
    seconds: float
    fields: tuple[Keys, ...]
    """The paths of the fields that decide it, present or not, in the same order in each version."""

    @property
    def key(self) -> tuple[Allowance, str]:
        """What is equal for the same limit in another version."""
        return self.allowance, self.container


def list_time_limits(version: AppVersion, workload: Found, replicas: int) -> Iterator[TimeLimit]:
    """Yield the limits of a workload. Those about requests exist only for the containers to which a Service forwards."""
    pod = version.get_pod(workload.ref)
    serving = _find_routed_containers(version, workload.ref)
    is_gated = bool(pod.get("readinessGates")) or _injects_gates(version, workload.ref.namespace)
    readying: list[Keys] = []
    for group in ("containers", "initContainers"):
        for index, container in enumerate(pod.get(group, ())):
            path = (*OTHER_POD_PATHS.get(workload.ref.kind, TEMPLATE), group, index)
            yield _limit_start(container, path)
            if container["name"] in serving:
                readying += _list_readying_fields(path)
                yield _limit_first_request(container, path, is_gated=is_gated)
                yield from _limit_stop(pod, container, path)
    if serving and (waves := _count_waves(workload, replicas)):
        seconds = inf if is_gated else _compute_overlap(workload.value["spec"], waves)
        yield TimeLimit(Allowance.ADD, "", seconds, (GATES, ("spec", "minReadySeconds"), ("spec", "strategy"), *readying))


def _find_routed_containers(version: AppVersion, workload: Ref) -> set[str]:
    names: set[str] = set()
    for service in version.list_kind("Service"):
        is_headless = service.value["spec"].get("clusterIP") == "None"  # No proxy forwards for it.
        if not is_headless and any(found.ref == workload for found in version.selected[service.ref]):
            names.update(find_serving(version.get_pod(workload), service.value))
    return names


def _injects_gates(version: AppVersion, namespace: str) -> bool:
    manifests = version.providers.get(Ref("Namespace", "", namespace), ())
    return any(get_mapping(manifest.metadata, "labels").get(GATE_INJECTION) == "enabled" for manifest in manifests)


def _limit_start(container: Json, path: Keys) -> TimeLimit:
    """The nth failure comes n - 1 periods after the first, and a liveness probe waits for a startup probe (prober/worker.go)."""
    seconds = inf
    if probe := container.get("startupProbe") or container.get("livenessProbe"):
        seconds = _compute_first_attempt(container, probe) + (probe["failureThreshold"] - 1) * probe["periodSeconds"]
    fields = (*path, "startupProbe"), (*path, "livenessProbe"), (*path, "lifecycle", "postStart")
    return TimeLimit(Allowance.START, container["name"], seconds, fields)


def _limit_first_request(container: Json, path: Keys, *, is_gated: bool) -> TimeLimit:
    is_probed = is_gated or any(map(container.get, READYING_PROBES))
    seconds = inf if is_probed else _read_sleep(container, "postStart")
    return TimeLimit(Allowance.SERVE, container["name"], seconds, (*_list_readying_fields(path), GATES))


def _list_readying_fields(container: Keys) -> list[Keys]:
    return [*[(*container, probe) for probe in READYING_PROBES], (*container, "lifecycle", "postStart")]


def _limit_stop(pod: Json, container: Json, path: Keys) -> Iterator[TimeLimit]:
    """All hooks start together, and their time is part of the grace period (`killContainer` in kuberuntime)."""
    awaited = [container]
    sidecars = pod.get("initContainers", [])
    if container in sidecars:
        # A sidecar outlasts the main containers and the later sidecars (kuberuntime_termination_order.go).
        awaited = [*sidecars[sidecars.index(container) :], *pod["containers"]]
    sleep = max(_read_sleep(other, "preStop") for other in awaited)
    sigterm = min(sleep, pod[GRACE_PERIOD])
    sigkill = max(sigterm + GRACE_MIN_S, pod[GRACE_PERIOD])
    hook = (*path, "lifecycle", "preStop")
    grace_period = (*TEMPLATE, GRACE_PERIOD)
    if sleep or not any(map(_has_unread_hook, awaited)):
        yield TimeLimit(Allowance.DROP, container["name"], sigterm, (hook, grace_period))
    yield TimeLimit(Allowance.FINISH, container["name"], sigkill, (grace_period, hook))


def _count_waves(workload: Found, replicas: int) -> int:
    """Return in how many waves new pods must become available before a rollout can delete the last old pod."""
    spec = workload.value["spec"]
    if workload.ref.kind == "StatefulSet" and spec["updateStrategy"]["type"] == "RollingUpdate":
        return max(0, replicas - 1)
    rolling = get_mapping(spec, "strategy", "rollingUpdate")
    if not rolling:
        return 0
    surge = pods_of_limit(rolling.get("maxSurge"), replicas, rounds_up=True)
    unavailable = pods_of_limit(rolling.get("maxUnavailable"), replicas, rounds_up=False)
    if not (surge or unavailable):
        unavailable = 1  # The controller does that if both are rounded to 0 (`ResolveFenceposts`).
    return max(0, ceil((replicas - unavailable) / (surge + unavailable)))


def _compute_overlap(spec: Json, waves: int) -> float:
    """Return the least time from the first ready pod of a rollout to the deletion of the last old one."""
    pod = spec["template"]["spec"]
    until_ready = max(
        _compute_first_attempt(container, get_mapping(container, probe))
        for container in (*pod["containers"], *pod.get("initContainers", ()))
        for probe in READYING_PROBES
    )
    until_available: int = spec.get("minReadySeconds", 0)
    return until_available + (waves - 1) * (until_ready + until_available)


def _compute_first_attempt(container: Json, probe: Json) -> float:
    """A delay counts from the container's `startedAt`, which is cut to whole seconds. So it may end almost 1 s early."""
    delay: int = probe.get("initialDelaySeconds", 0)
    return max(delay - 1, _read_sleep(container, "postStart"))


def _has_unread_hook(container: Json) -> bool:
    """Whether only the image knows how long the preStop hook takes."""
    hook = get_mapping(container, "lifecycle", "preStop")
    return "httpGet" in hook or ("exec" in hook and outcome(list_texts(hook, "exec", "command")) is None)


def _read_sleep(container: Json, name: str) -> float:
    """Return how long a hook sleeps. Whatever else it does may take no time."""
    hook = get_mapping(container, "lifecycle", name)
    if "sleep" in hook:
        return float(hook["sleep"].get("seconds", 0))
    command = list_texts(hook, "exec", "command")
    predicted = outcome(command)
    return predicted.seconds if predicted else sum_sleeps(command)
