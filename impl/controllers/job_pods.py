"""The pods of a Job: whether one has failed, when it ended, and what its failure means (pkg/controller/job)."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubeproof.impl.apiserver.integers import parse_integer
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import seconds
from kubeproof.impl.controllers.pods import condition, is_deleted, phase

FINALIZER = "batch.kubernetes.io/job-tracking"
"""Keeps a pod until it is counted."""
INDEX = "batch.kubernetes.io/job-completion-index"
FAILURES, IGNORED_FAILURES = "batch.kubernetes.io/job-index-failure-count", "batch.kubernetes.io/job-index-ignored-failure-count"
FIRST_DELAY_S, DELAY_MAX_S = 10.0, 600.0
"""How long a new pod waits after a failure. It doubles with each further one."""


def is_tracked(pod: Object) -> bool:
    """Whether a pod is not yet counted."""
    return FINALIZER in (pod["metadata"].get("finalizers") or ())


def index_of(pod: Object) -> int:
    """The completion index of a pod, -1 if it has none."""
    index = parse_integer(_annotation(pod, INDEX))
    return -1 if index is None else max(index, -1)


def is_indexed(job: Object) -> bool:
    """Whether each pod of a Job has a part of the work of its own."""
    return bool(job["spec"].get("completionMode") == "Indexed")


def waits_for_the_end(job: Object) -> bool:
    """Whether a pod that is being deleted is replaced only when it has ended."""
    return job["spec"].get("podReplacementPolicy") == "Failed" or "podFailurePolicy" in job["spec"]


def has_failed(job: Object, pod: Object) -> bool:
    """Whether a pod counts as failed. That can be before it has ended: when somebody deletes it."""
    if phase(pod) == "Failed":
        return True
    return is_deleted(pod) and phase(pod) != "Succeeded" and not waits_for_the_end(job)


class Consequence(NamedTuple):
    """The action of the first rule of a podFailurePolicy that matches a failed pod."""

    action: str = "Count"
    message: str = ""


def consequence(job: Object, pod: Object) -> Consequence:
    """What the failure of a pod means: Count, Ignore, FailIndex or FailJob."""
    name = f"{pod['metadata']['namespace']}/{pod['metadata']['name']}"
    for number, rule in enumerate((job["spec"].get("podFailurePolicy") or {}).get("rules") or ()):
        cause = ""
        if rule.get("onExitCodes"):
            status = next(_matching_containers(pod, rule["onExitCodes"]), None)
            if status:
                code = status["state"]["terminated"]["exitCode"]
                cause = f"Container {status['name']} for pod {name} failed with exit code {code}"
        elif type_ := _matching_condition(pod, rule.get("onPodConditions") or ()):
            cause = f"Pod {name} has condition {type_}"
        if cause:
            return Consequence(rule["action"], f"{cause} matching {rule['action']} rule at index {number}")
    return Consequence()


def _matching_containers(pod: Object, wanted: Object) -> Iterator[Object]:
    status, name = pod["status"], wanted.get("containerName")
    for each in [*(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ())]:
        code = ((each.get("state") or {}).get("terminated") or {}).get("exitCode", 0)
        if code and name in (None, each["name"]) and (code in wanted["values"]) == (wanted["operator"] == "In"):
            yield each


def _matching_condition(pod: Object, patterns: Iterable[Object]) -> str:
    wanted = {(each["type"], each["status"]) for each in patterns}
    conditions = pod["status"].get("conditions") or ()
    return next((str(each["type"]) for each in conditions if (each["type"], each["status"]) in wanted), "")


def ended_at(pod: Object) -> float:
    """When the last container of a pod ended; if that is unknown, when it became unready, was deleted, or was created."""
    status = pod["status"]
    ends = [*map(_finished_at, status.get("containerStatuses") or ())]
    if not all(ends):
        ends = []  # The sidecars may still give a time (getFinishTimeFromContainers).
    sidecars = {each["name"] for each in pod["spec"].get("initContainers") or () if each.get("restartPolicy") == "Always"}
    ends += [_finished_at(each) for each in status.get("initContainerStatuses") or () if each["name"] in sidecars]
    if ends and all(ends):
        return max(map(seconds, ends))
    ready = condition(pod, "Ready")
    if ready and ready["status"] == "False" and ready.get("lastTransitionTime"):
        return seconds(ready["lastTransitionTime"])
    if is_deleted(pod):
        return seconds(pod["metadata"]["deletionTimestamp"]) - int(pod["metadata"].get("deletionGracePeriodSeconds", 0))
    return seconds(pod["metadata"]["creationTimestamp"])


def _finished_at(container_status: Object) -> str:
    return str(((container_status.get("state") or {}).get("terminated") or {}).get("finishedAt") or "")


class Backoff(NamedTuple):
    """The failures since the last success, and the time of the last one."""

    failures: int = 0
    since: float = 0

    def after(self, succeeded: Iterable[Object], failed: Iterable[Object]) -> Backoff:
        """The same with pods that have ended in between."""
        success = max(map(ended_at, succeeded), default=None)
        ends = [end for end in map(ended_at, failed) if success is None or end > success]
        old = self if success is None else Backoff()
        return Backoff(old.failures + len(ends), max(ends)) if ends else old

    def remaining_s(self, now: float) -> float:
        """How long a new pod has to wait."""
        if not self.failures:
            return 0
        delay_s: float = min(FIRST_DELAY_S * 2 ** min(self.failures - 1, 30), DELAY_MAX_S)
        return max(0.0, self.since + delay_s - now)


def index_backoff(pod: Object | None) -> Backoff:
    """The backoff of an index, whose last pod has failed."""
    return Backoff(sum(failures_of(pod)) + 1, ended_at(pod)) if pod else Backoff()


def failures_of(pod: Object) -> tuple[int, int]:
    """How many pods of the same index had failed before this one: those that count, and those that were ignored."""
    counted, ignored = (parse_integer(_annotation(pod, name), 32) or 0 for name in (FAILURES, IGNORED_FAILURES))
    return max(counted, 0), max(ignored, 0)


def failures_after(job: Object, pod: Object | None) -> dict[str, str]:
    """The annotations of the pod that replaces one of the same index."""
    counted, ignored = failures_of(pod) if pod else (0, 0)
    if pod:
        is_ignored = consequence(job, pod).action == "Ignore"
        counted, ignored = counted + (not is_ignored), ignored + is_ignored
    return {FAILURES: str(counted)} | ({IGNORED_FAILURES: str(ignored)} if ignored else {})


def _annotation(pod: Object, name: str) -> str:
    return str((pod["metadata"].get("annotations") or {}).get(name, ""))
