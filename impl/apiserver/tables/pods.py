"""The table of pods: what their containers are doing."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import AGE, NAME, NONE, Column, Layout, at, between, text, wide

CONDITIONS = {
    phase: {"type": "Completed", "status": "True", "reason": phase, "message": message}
    for phase, message in (("Succeeded", "The pod has completed successfully."), ("Failed", "The pod failed."))
}
"""The condition of the row of a pod that has ended."""


class Containers(NamedTuple):
    """Sums over the containers of a pod. The status is that of the pod."""

    status: str
    ready: int
    restarts: int
    last_restart: str


def summary(pod: Object) -> Containers:
    """The status of a pod, and the counts of its containers.

    Until all init containers are done, the pod shows the first that is not, and their restarts. A sidecar is an init container
    that goes on: it is done when it has started, and counts as one of the main containers then.
    """
    sidecars = {each.get("name") for each in at(pod, "spec.initContainers", ()) if each.get("restartPolicy") == "Always"}
    init = at(pod, "status.initContainerStatuses", [])
    waiting = next((number for number, each in enumerate(init) if not _is_done(each, sidecars)), None)
    counted = init if waiting is None else init[: waiting + 1]
    running = [each for each in init[:waiting] if each.get("name") in sidecars and not _has_succeeded(each)]
    status, ready = _phase(pod), sum(bool(each.get("ready")) for each in running)
    if waiting is not None:
        progress = f"{waiting}/{len(at(pod, 'spec.initContainers', ()))}"
        status = f"Init:{_init_reason(init[waiting]) or progress}"
    if waiting is None or _is_true(pod, "Initialized"):
        statuses = at(pod, "status.containerStatuses", [])
        status, more = _main(pod, statuses, status)
        ready += more
        counted = [each for each in counted if each.get("name") in sidecars] + statuses
    if at(pod, "metadata.deletionTimestamp"):
        if at(pod, "status.reason") == "NodeLost":
            status = "Unknown"
        elif at(pod, "status.phase") not in CONDITIONS:
            status = "Terminating"
    restarts = sum(each.get("restartCount", 0) for each in counted)
    return Containers(
        status, ready, restarts, max((at(each, "lastState.terminated.finishedAt", "") for each in counted), default="")
    )


def _phase(pod: Object) -> str:
    is_gated = any(
        (each.get("type"), each.get("reason")) == ("PodScheduled", "SchedulingGated") for each in at(pod, "status.conditions", ())
    )
    return "SchedulingGated" if is_gated else at(pod, "status.reason") or at(pod, "status.phase", "")


def _is_done(status: Object, sidecars: set[Any]) -> bool:
    return _has_succeeded(status) or (status.get("name") in sidecars and bool(status.get("started")))


def _has_succeeded(status: Object) -> bool:
    terminated = at(status, "state.terminated")
    return terminated is not None and not terminated.get("exitCode")


def _init_reason(status: Object) -> str:
    if (terminated := at(status, "state.terminated")) is not None:
        return _ended(terminated)
    reason: str = at(status, "state.waiting.reason", "")
    return "" if reason == "PodInitializing" else reason


def _main(pod: Object, statuses: list[Object], status: str) -> tuple[str, int]:
    """The status of the pod, and how many containers are ready. The first container that waits or has ended is decisive."""
    ready, failure = 0, ""
    for each in reversed(statuses):
        terminated = at(each, "state.terminated")
        if reason := at(each, "state.waiting.reason"):
            status = reason
        elif terminated is not None:
            status = _ended(terminated)
            failure = status if terminated.get("exitCode") else failure
        elif each.get("ready") and at(each, "state.running") is not None:
            ready += 1
    if status == "Completed":
        status = "Running" if ready and _is_true(pod, "Ready") else failure or ("NotReady" if ready else status)
    return status, ready


def _ended(terminated: Mapping[str, Any]) -> str:
    if reason := terminated.get("reason"):
        return str(reason)
    signal = terminated.get("signal")
    return f"Signal:{signal}" if signal else f"ExitCode:{terminated.get('exitCode', 0)}"


def _is_true(pod: Object, condition: str) -> bool:
    conditions = at(pod, "status.conditions", ())
    return any((each.get("type"), each.get("status")) == (condition, "True") for each in conditions)


def _ready(pod: Object, _now: str) -> str:
    sidecars = sum(each.get("restartPolicy") == "Always" for each in at(pod, "spec.initContainers", ()))
    return f"{summary(pod).ready}/{len(at(pod, 'spec.containers', ())) + sidecars}"


def _shown_restarts(pod: Object, now: str) -> str:
    found = summary(pod)
    ago = f" ({between(found.last_restart, now)} ago)" if found.restarts and found.last_restart else ""
    return f"{found.restarts}{ago}"


def _ip(pod: Object, _now: str) -> str:
    return next((each.get("ip") for each in at(pod, "status.podIPs", ())), None) or NONE


def _gates(pod: Object, _now: str) -> str:
    gates = at(pod, "spec.readinessGates", ())
    return f"{sum(_is_true(pod, gate.get('conditionType')) for gate in gates)}/{len(gates)}" if gates else NONE


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("", "Pod"): (
        NAME,
        Column("Ready", _ready),
        Column("Status", lambda pod, _: summary(pod).status),
        Column("Restarts", _shown_restarts),
        AGE,
        wide(Column("IP", _ip)),
        wide(text("Node", "spec.nodeName", NONE)),
        wide(text("Nominated Node", "status.nominatedNodeName", NONE)),
        wide(Column("Readiness Gates", _gates)),
    ),
}
