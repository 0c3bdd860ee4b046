"""The statuses of a pod that the kubelet of `impl/` skips, since its containers start, become ready and stop at once.

No built-in property can tell, but an invariant about phases can. So where that kubelet reports a new phase, a search with such an
invariant can also report one of these.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import is_deleted

_OF_READINESS = ("Ready", "ContainersReady")


class Stage(NamedTuple):
    """A status, and whether the containers have started or stopped as they have for the reported one."""

    status: Object
    has_containers_changed: bool = True


def generate_stages(pod: Object, reported: Object) -> Iterator[Stage]:
    """Yield what a kubelet can report of a pod in place of a status."""
    match pod["status"]["phase"], reported["phase"]:
        case "Pending", "Running":
            yield Stage(_make_unready(reported))
            yield Stage(_make_waiting(reported), has_containers_changed=False)
        case "Running", "Failed" | "Succeeded" if "terminated" in reported["containerStatuses"][0]["state"]:
            yield Stage(_make_unready(reported))
            # A Job would count that as a success, which its container has not had.
            if is_deleted(pod) and reported["phase"] == "Failed" and not is_tracked(pod):
                yield Stage(_make_successful(reported))


def _make_unready(status: Object) -> Object:
    unready = {"status": "False", "reason": "ContainersNotReady", "message": "containers with unready status"}
    status = _change_conditions(status, _OF_READINESS, unready)
    return _change_containers(status, {"ready": False}) | {"phase": "Running"}


def _make_waiting(status: Object) -> Object:
    status = _change_conditions(_make_unready(status), ("PodReadyToStartContainers",), {"status": "False"})
    waiting = {"started": False, "state": {"waiting": {"reason": "ContainerCreating"}}, "imageID": "", "containerID": ""}
    return _change_containers(status, waiting) | {"phase": "Pending", "podIP": "", "podIPs": []}


def _make_successful(status: Object) -> Object:
    """Return the status of a pod whose container has handled SIGTERM."""
    status = _change_conditions(status, (*_OF_READINESS, "Initialized"), {"reason": "PodCompleted"})
    terminated = status["containerStatuses"][0]["state"]["terminated"] | {"exitCode": 0, "reason": "Completed"}
    return _change_containers(status, {"state": {"terminated": terminated}}) | {"phase": "Succeeded"}


def _change_conditions(status: Object, types: tuple[str, ...], change: Object) -> Object:
    return status | {"conditions": [each | change if each["type"] in types else each for each in status["conditions"]]}


def _change_containers(status: Object, change: Object) -> Object:
    return status | {"containerStatuses": [each | change for each in status["containerStatuses"]]}
