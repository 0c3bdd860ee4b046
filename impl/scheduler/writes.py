"""What the scheduler writes besides bindings: the status of pods that wait, and the eviction of others.

Each is a value that yields requests one after the other. It resumes after each response.
All name their pod without its uid (kubernetes, pkg/scheduler/util/utils.go, PatchPodStatus and DeletePod).
"""

from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import islice
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.conditions import observe_generation
from kubeproof.impl.client.requests import PODS, delete, delete_by_name, patch, patch_by_name
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.framework import PodInfo

PATCH_ATTEMPTS = 4
RETRIABLE = (500, 503)
"""After these status codes a patch is sent again (Retriable)."""


class Report(NamedTuple):
    """The reason why a pod has no node, and the node for which it is nominated: "" for none, None if that stays as it is."""

    pod: PodInfo
    reason: str = ""
    message: str = ""
    nomination: str | None = None
    release: Release = DEFAULT_RELEASE

    def requests(self, now: float) -> Iterator[Request]:
        """One request, or none if the pod says so already."""
        status: dict[str, Any] = {}
        if self.reason:
            condition = {"type": "PodScheduled", "status": "False", "reason": self.reason, "message": self.message}
            status = _with_condition(self.release, self.pod, condition, now)
            if status:
                old = _find_condition(self.pod, "PodScheduled")
                changed = {field: value for field, value in status["conditions"][0].items() if old.get(field) != value}
                status = {"conditions": [changed | {"type": "PodScheduled"}]}
        if self.nomination is not None and self.nomination != self.pod.nominated_node:
            status["nominatedNodeName"] = self.nomination or None
        if status:
            yield patch_by_name(f"{PODS.path(*self.pod.key)}/status", {"status": status})


class Eviction(NamedTuple):
    """Makes room for a pod on a node (kubernetes, pkg/scheduler/framework/preemption/executor.go).

    `cleared` are waiting pods of a lower priority that were nominated for the node.
    """

    pod: PodInfo
    node: str
    victims: tuple[PodInfo, ...]
    cleared: tuple[PodInfo, ...] = ()
    has_uids: bool = False
    release: Release = DEFAULT_RELEASE

    def requests(self, now: float) -> Iterator[Request]:
        """Clear the nominations, then mark and delete each victim."""
        for waiting in self.cleared:
            yield from Report(waiting, nomination="").requests(now)
        message = f"{self.pod.scheduler_name}: preempting to accommodate a higher priority pod"
        condition = {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler", "message": message}
        for victim in self.victims:
            path = PODS.path(*victim.key)
            if status := _with_condition(self.release, victim, condition, now):
                change = {"status": status}
                yield patch(f"{path}/status", victim.uid, change) if self.has_uids else patch_by_name(f"{path}/status", change)
            yield delete(path, victim.uid) if self.has_uids else delete_by_name(path)

    def find_victim(self, request: Request) -> PodInfo | None:
        """Return the victim that one of the requests marks or deletes, or None if it clears a nomination."""
        paths = {PODS.path(*victim.key) + subresource: victim for victim in self.victims for subresource in ("", "/status")}
        return paths.get(request.path)


class Writing(NamedTuple):
    """A report or an eviction, and the number of its requests that were answered."""

    work: Report | Eviction
    answered: int = 0
    failures: int = 0
    """How often the next request has failed."""
    has_uncleared: bool = False
    """Whether an eviction has failed to clear a nomination."""

    def request(self, now: float) -> Request | None:
        """The next request."""
        return next(islice(self.work.requests(now), self.answered, None), None)

    def is_retried(self, code: int, now: float) -> bool:
        """Return whether the next request is sent again after a response with this status code."""
        request = self.request(now)
        return request is not None and request.method == "PATCH" and code in RETRIABLE and self.failures + 1 < PATCH_ATTEMPTS


def _find_condition(pod: PodInfo, type_: str) -> dict[str, Any]:
    return next((each for each in pod.status.get("conditions") or () if each["type"] == type_), {})


def _with_condition(release: Release, pod: PodInfo, condition: dict[str, Any], now: float) -> dict[str, Any]:
    """The change that gives a pod a condition, or {} if it has it."""
    old = _find_condition(pod, condition["type"])
    if old.get("lastProbeTime"):  # The whole condition is replaced (UpdatePodCondition).
        condition = condition | {"lastProbeTime": None}
    if all(old.get(field) == value for field, value in condition.items()):
        return {}
    if old.get("status") != condition["status"]:
        condition = condition | {"lastTransitionTime": datetime.fromtimestamp(now, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")}
    return {"conditions": [condition | observe_generation(release, pod.object)]}
