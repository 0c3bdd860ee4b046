"""The status of a pod as its kubelet reports it (kubelet, kubelet_pods.go and status/generate.go)."""

from collections.abc import Generator
from hashlib import sha256

from kubeproof.impl.client.conditions import Condition, has_condition, with_conditions
from kubeproof.impl.client.reports import WARNING, Report
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.node.containers import Run
from kubeproof.impl.node.pods import NodePod, Part, is_over, parts
from kubeproof.impl.node.probes import ready_at, started_at

ENDED = ("Succeeded", "Failed")


def reported(pod: Object, runtime_pod: NodePod, host: str, now: float, clock: str) -> Object:
    """The pod with the status that its node sees. `clock` is the time that the node's clock shows."""
    all_parts = parts(pod, runtime_pod)
    statuses = [_container_status(each, runtime_pod, now) for each in all_parts]
    status = {"hostIP": host, "hostIPs": [{"ip": host}], "startTime": _shown(runtime_pod.begun, runtime_pod)}
    status["phase"] = _phase(pod, runtime_pod, all_parts, now)
    if runtime_pod.reason:
        status |= {"reason": runtime_pod.reason, "message": runtime_pod.message}
    # The sandbox gets its address before an image is pulled or a container is configured (kuberuntime_manager.go, SyncPod).
    if any(each.run or each.how.waiting for each in runtime_pod.containers):
        status |= {"podIP": runtime_pod.address, "podIPs": [{"ip": runtime_pod.address}]}
    inits = sum(each.is_init for each in all_parts)
    status |= {"initContainerStatuses": statuses[:inits]} if inits else {}
    new = pod | {"status": pod["status"] | status | {"containerStatuses": statuses[inits:]}}
    return with_conditions(new, _conditions(new, all_parts, now), clock)


def problems(old: Object, new: Object) -> Generator[Report, object]:
    """A warning for each container that has begun to wait because something is wrong."""
    before = _waiting(old)
    for name, state in _waiting(new).items():
        if "message" in state and state != before.get(name):
            is_crashing = state["reason"] == "CrashLoopBackOff"
            message = f"Back-off restarting failed container {name}" if is_crashing else state["message"]
            yield Report(new, "BackOff" if state["reason"].endswith("BackOff") else "Failed", message, WARNING, "kubelet")


def _waiting(pod: Object) -> dict[str, Object]:
    statuses = (*pod["status"].get("initContainerStatuses", ()), *pod["status"].get("containerStatuses", ()))
    return {each["name"]: each["state"]["waiting"] for each in statuses if "waiting" in each.get("state", ())}


def _phase(pod: Object, runtime_pod: NodePod, all_parts: list[Part], now: float) -> str:
    main = [each.container.run for each in all_parts if not each.is_init]
    if runtime_pod.is_stopping or is_over(all_parts, now):
        if runtime_pod.is_running(now):
            return str(pod["status"]["phase"])
        return "Failed" if runtime_pod.reason or any(run is None or run.exit_code for run in main) else "Succeeded"
    return "Running" if all(main) else "Pending"


def _container_status(part: Part, runtime_pod: NodePod, now: float) -> Object:
    container, run = part.container, part.container.run
    status = {"name": container.name, "image": container.image, "imageID": "", "ready": False, "started": False}
    status |= {
        "restartCount": container.restarts,
        "lastState": _terminated(container.before, runtime_pod) if container.before else {},
    }
    if run is None and container.how.waiting:
        return status | {"state": {"waiting": dict(zip(("reason", "message"), container.how.waiting, strict=True))}}
    if run is None:
        reason = "ContainerCreating" if part.is_init or len(runtime_pod.containers) == 1 else "PodInitializing"
        return status | {"state": {"waiting": {"reason": reason}}}
    status["imageID"] = f"{container.image}@sha256:{sha256(container.image.encode()).hexdigest()}"
    instance = f"{runtime_pod.uid}/{container.name}/{container.restarts}"
    status["containerID"] = f"kubeproof://{sha256(instance.encode()).hexdigest()}"
    if container.is_running(now):
        status["started"] = started_at(part.spec, container.how, run) <= now
        status["ready"] = ready_at(part.spec, container.how, run) <= now
        return status | {"state": {"running": {"startedAt": _shown(run.started, runtime_pod)}}}
    if runtime_pod.is_stopping or part.is_over(now):
        status["ready"] = part.is_init and not part.is_sidecar and run.exit_code == 0
        return status | {"state": _terminated(run, runtime_pod)}
    pod = f"{runtime_pod.name}_{runtime_pod.namespace}({runtime_pod.uid})"
    message = f"back-off {container.delay_s:.0f}s restarting failed container={container.name} pod={pod}"
    return status | {
        "state": {"waiting": {"reason": "CrashLoopBackOff", "message": message}},
        "lastState": _terminated(run, runtime_pod),
    }


def _terminated(run: Run, runtime_pod: NodePod) -> Object:
    reason = "Error" if run.exit_code else "Completed"
    times = {"startedAt": _shown(run.started, runtime_pod), "finishedAt": _shown(run.ends, runtime_pod)}
    return {"terminated": {"exitCode": run.exit_code, "reason": reason, **times}}


def _conditions(pod: Object, all_parts: list[Part], now: float) -> tuple[Condition, ...]:
    phase = pod["status"]["phase"]
    has_network = str("podIP" in pod["status"] and phase not in ENDED)
    containers = _containers_ready(pod, all_parts)
    ready = containers._replace(type="Ready")
    gates = [each["conditionType"] for each in pod["spec"].get("readinessGates") or ()]
    if ready.status == "True" and not all(has_condition(pod, gate) for gate in gates):
        ready = Condition("Ready", "False", "ReadinessGatesNotReady", "a readiness gate is not satisfied")
    # A scheduler that got no response to its binding marks the pod as unschedulable. The kubelet corrects that.
    scheduled = Condition("PodScheduled", "True")
    return Condition("PodReadyToStartContainers", has_network), _initialized(phase, all_parts, now), ready, containers, scheduled


def _initialized(phase: str, all_parts: list[Part], now: float) -> Condition:
    """Once another container has started, it does not matter if a sidecar restarts."""
    waiting = [each.container.name for each in all_parts if not each.lets_others_start(now)]
    if waiting and not any(each.container.run for each in all_parts if not each.is_init):
        message = f"containers with incomplete status: [{' '.join(waiting)}]"
        return Condition("Initialized", "False", "ContainersNotInitialized", message)
    return Condition("Initialized", "True", "PodCompleted" if phase == "Succeeded" else "")


def _containers_ready(pod: Object, all_parts: list[Part]) -> Condition:
    phase = pod["status"]["phase"]
    if phase in ENDED:
        return Condition("ContainersReady", "False", "PodCompleted" if phase == "Succeeded" else "PodFailed")
    statuses = [*pod["status"].get("initContainerStatuses", ()), *pod["status"]["containerStatuses"]]
    counted = [status for part, status in zip(all_parts, statuses, strict=True) if part.is_sidecar or not part.is_init]
    unready = [each["name"] for each in counted if not each["ready"]]
    if unready:
        message = f"containers with unready status: [{' '.join(unready)}]"
        return Condition("ContainersReady", "False", "ContainersNotReady", message)
    return Condition("ContainersReady", "True")


def _shown(time: float, runtime_pod: NodePod) -> str:
    """A time by the clock of the node."""
    return timestamp(time + runtime_pod.clock_s)
