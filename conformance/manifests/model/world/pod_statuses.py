"""The finer state of a pod in the search of an invariant (`Marks`), and the status that the API has for such a pod.

The phases of `state.py` are all that the built-in properties need. An invariant may also read, for example, that a deleted pod is
still ready, or has failed. Marks belong to a variant of the pod's template, so that a pod remains one integer.
"""

from typing import NamedTuple

from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    COMPLETED,
    LONG_AGO,
    NOMINATED,
    NOW,
    PREEMPTED,
    READY,
    STARTING,
    TERMINATING,
    UNREADY,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.client.times import timestamp

FAILED, SUCCEEDED = "Failed", "Succeeded"
ACCEPTED, INITIALIZED = 1, 2
"""The reports of a kubelet before a pod runs: it has accepted the pod, and then the pod has its network and is initialized."""
ADDRESS = "10.0.0.1"
BY_SIGKILL, BY_SIGTERM = 137, 143
"""The exit codes of a container that a signal has ended."""
BY_EVICTION = "EvictionByEvictionAPI"
INVENTED = "invented"
RUNNING = {"running": {"startedAt": LONG_AGO}}
WITHOUT_MESSAGE = ("PodCompleted", "PodFailed")
ExitCodes = tuple[tuple[str, int], ...]
"""The names of the containers that have failed, each with its exit code."""


class Marks(NamedTuple):
    """What has happened to a pod, beyond its phase."""

    is_unschedulable: bool = False
    """Whether the scheduler has reported that it finds no node."""
    reports: int = 0
    """The last report of the kubelet, while the pod is starting."""
    unready_container: str = ""
    """The only container that has yet to pass its probe, once all others are ready."""
    is_lost: bool = False
    """Whether the node controller has marked it as not ready. Its containers still count as ready."""
    is_evicted: bool = False
    """Whether an eviction has passed its budget, and has yet to delete it."""
    disruption: str = ""
    """The reason of its condition DisruptionTarget."""
    shown: int = TERMINATING
    """The phase that the status of a deleted pod still shows. TERMINATING stands for one that runs, and is no longer ready."""
    ending: str = ""
    """The terminal phase of a deleted pod."""
    exit_codes: ExitCodes = ()
    """If a failed pod has none, all its running containers were killed."""
    is_expired: bool = False
    """Whether it was deleted without a grace period, so that its removal needs no kubelet."""
    listed: str = ""
    """The list of its Job's `uncountedTerminatedPods` that has it."""
    is_released: bool = False
    """Whether its Job has removed the finalizer."""


NO_MARKS = Marks()


def build_status(spec: Json, phase: int, marks: Marks, node: str) -> Json:
    """Return the status of a pod with all that the scheduler, its kubelet and the controllers have written."""
    shown = marks.shown if phase in (TERMINATING, PREEMPTED) else phase
    ending = SUCCEEDED if phase == COMPLETED else marks.ending
    disruption = "PreemptionByScheduler" if phase == PREEMPTED else marks.disruption
    status: Json = {"phase": ending or ("Pending" if shown <= STARTING else "Running")}
    conditions = [_make_condition("DisruptionTarget", disruption, is_true=True)] if disruption else []
    if shown == NOMINATED:
        status["nominatedNodeName"] = node
    if shown > STARTING or marks.reports:
        status |= _describe_containers(spec, shown, marks, ending)
        conditions += _list_kubelet_conditions(spec, shown, marks, ending)
    if shown >= STARTING:
        conditions.append(_make_condition("PodScheduled", is_true=True))
    elif marks.is_unschedulable or shown == NOMINATED:
        conditions.append(_make_condition("PodScheduled", "Unschedulable", is_true=False))
    if _are_containers_ready(shown, marks):
        gates = {gate["conditionType"] for gate in spec.get("readinessGates") or ()}
        gates -= {condition["type"] for condition in conditions}
        conditions += [_make_condition(gate, is_true=True) for gate in sorted(gates)]
    return status | {"conditions": conditions}


def list_sidecars(spec: Json) -> list[Json]:
    """Return the init containers that keep running with a pod's containers."""
    return [container for container in spec.get("initContainers") or () if container.get("restartPolicy") == "Always"]


def list_probed(spec: Json) -> list[str]:
    """Return the names of the containers that a running pod may wait for. A sidecar passes its startup probe before that."""
    probed = [container for container in spec["containers"] if "readinessProbe" in container or "startupProbe" in container]
    probed += [sidecar for sidecar in list_sidecars(spec) if "readinessProbe" in sidecar]
    return [container["name"] for container in probed]


def _describe_containers(spec: Json, shown: int, marks: Marks, ending: str) -> Json:
    status: Json = {"startTime": LONG_AGO, "hostIP": ADDRESS, "hostIPs": [{"ip": ADDRESS}]}
    is_initialized = shown > STARTING or marks.reports == INITIALIZED
    if is_initialized:
        status |= {"podIP": ADDRESS, "podIPs": [{"ip": ADDRESS}]}
    state: Json
    if ending:
        state = _describe_exit(0 if ending == SUCCEEDED or marks.exit_codes else BY_SIGKILL)
    elif shown > STARTING:
        state = RUNNING
    else:
        state = {"waiting": {"reason": "PodInitializing" if spec.get("initContainers") else "ContainerCreating"}}
    status["containerStatuses"] = [
        _describe_container(container, state, is_ready=_is_container_ready(spec, container, shown, marks))
        for container in spec["containers"]
    ]
    for container in spec.get("initContainers") or ():
        if not is_initialized:
            described = _describe_container(container, state, is_ready=False)
        elif container not in list_sidecars(spec):
            described = _describe_container(container, _describe_exit(0), is_ready=True)
        elif ending:
            described = _describe_container(container, state, is_ready=False)
        else:
            is_ready = "readinessProbe" not in container or _is_container_ready(spec, container, shown, marks)
            described = _describe_container(container, RUNNING, is_ready=is_ready)
        status.setdefault("initContainerStatuses", []).append(described)
    codes = dict(marks.exit_codes)
    for described in (*status["containerStatuses"], *status.get("initContainerStatuses", ())):
        if described["name"] in codes:
            described.update(state=_describe_exit(codes[described["name"]]), ready=False)
    return status


def _describe_container(container: Json, state: Json, *, is_ready: bool) -> Json:
    status = {"name": container["name"], "image": container["image"], "imageID": "", "restartCount": 0, "lastState": {}}
    status |= {"state": state, "ready": is_ready, "started": "running" in state}
    return status if "waiting" in state else status | {"containerID": INVENTED}


def _describe_exit(code: int) -> Json:
    invented = {"containerID": INVENTED, "startedAt": LONG_AGO, "finishedAt": LONG_AGO}
    return {"terminated": {"exitCode": code, "reason": "Error" if code else "Completed", **invented}}


def _is_container_ready(spec: Json, container: Json, shown: int, marks: Marks) -> bool:
    if _are_containers_ready(shown, marks):
        return True
    if shown != UNREADY:
        return False
    # A running container without a probe is ready. If none has one, it is unknown which of them keeps the pod waiting.
    awaited = [marks.unready_container] if marks.unready_container else list_probed(spec)
    return bool(awaited) and container["name"] not in awaited


def _list_kubelet_conditions(spec: Json, shown: int, marks: Marks, ending: str) -> list[Json]:
    has_network = shown > STARTING or marks.reports == INITIALIZED
    is_initialized = has_network or not spec.get("initContainers")
    are_ready = _are_containers_ready(shown, marks)
    reason = "" if are_ready else {SUCCEEDED: "PodCompleted", FAILED: "PodFailed", "": "ContainersNotReady"}[ending]
    initialization = "PodCompleted" if ending == SUCCEEDED else ""
    ready = _make_condition("Ready", reason, is_true=shown in (READY, AVAILABLE))
    return [
        _make_condition("PodReadyToStartContainers", is_true=has_network and not ending),
        _make_condition("Initialized", initialization if is_initialized else "ContainersNotInitialized", is_true=is_initialized),
        ready | {"lastTransitionTime": timestamp(NOW)} if shown == READY else ready,
        _make_condition("ContainersReady", reason, is_true=are_ready),
    ]


def _are_containers_ready(shown: int, marks: Marks) -> bool:
    return shown in (READY, AVAILABLE) or marks.is_lost


def _make_condition(type_: str, reason: str = "", *, is_true: bool) -> Json:
    condition = {"type": type_, "status": str(is_true), "lastTransitionTime": LONG_AGO}
    if reason and reason not in WITHOUT_MESSAGE:
        condition["message"] = INVENTED
    return condition | {"reason": reason} if reason else condition
