"""The status of a Deployment: how far a rollout is, and whether it goes on (pkg/controller/deployment/progress.go)."""

from collections.abc import Generator
from math import inf

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import sent
from kubeproof.impl.client.requests import DEPLOYMENTS, Object, replace
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.pods import condition
from kubeproof.impl.controllers.rollout import Rollout, available, size
from kubeproof.impl.release import Behaviour, Release

AVAILABLE, PROGRESSING, FAILURE = "Available", "Progressing", "ReplicaFailure"
COMPLETE, TIMED_OUT, PAUSED = "NewReplicaSetAvailable", "ProgressDeadlineExceeded", "DeploymentPaused"
NO_DEADLINE = 2**31 - 1


def deadline_s(deployment: Object) -> int | None:
    """How long a rollout may take without progress. It only changes a condition; None switches that condition off."""
    seconds_: int | None = deployment["spec"].get("progressDeadlineSeconds")
    return None if seconds_ == NO_DEADLINE else seconds_


def with_condition(deployment: Object, type_: str, status: str, reason: str, message: str, now: float) -> Object:
    """The Deployment with a condition. One with the same status and reason stays as it is."""
    old = condition(deployment, type_)
    if old and (old["status"], old.get("reason")) == (status, reason):
        return deployment
    since = old.get("lastTransitionTime") if old and old["status"] == status else timestamp(now)
    times = {"lastUpdateTime": timestamp(now), "lastTransitionTime": since}
    new = {"type": type_, "status": status, "reason": reason, "message": message, **times}
    return _with_conditions(deployment, [*_others(deployment, type_), new])


def progressing(deployment: Object, status: str, reason: str, message: str, now: float) -> Object:
    """The Deployment with the condition Progressing, unless it has no deadline."""
    if deadline_s(deployment) is None:
        return deployment
    return with_condition(deployment, PROGRESSING, status, reason, message, now)


def written(old: Object, new: Object) -> Generator[Request, Response, Object]:
    """Write the status of a Deployment, and its annotations, if they have changed.

    It returns `new` with its old resourceVersion: the controller drops the response, so a second write of a step conflicts.
    """
    if new != old:
        yield from sent(replace(f"{DEPLOYMENTS.path(*key_of(old))}/status", new))
    return new


def is_complete(rollout: Rollout, status: Object) -> bool:
    """Whether all pods are new and available, and no old one is left."""
    counts = {status.get(name, 0) for name in ("updatedReplicas", "replicas", "availableReplicas")}
    is_observed = status.get("observedGeneration", 0) >= rollout.deployment["metadata"]["generation"]
    return is_observed and counts == {rollout.replicas}


def pause_or_resume(deployment: Object, now: float) -> Object:
    """The Deployment with the condition of a pause. While it is paused, the deadline does not pass."""
    reason = (condition(deployment, PROGRESSING) or {}).get("reason")
    is_paused = bool(deployment["spec"].get("paused"))
    if reason == TIMED_OUT or is_paused == (reason == PAUSED):
        return deployment
    if is_paused:
        return progressing(deployment, "Unknown", PAUSED, "Deployment is paused", now)
    return progressing(deployment, "Unknown", "DeploymentResumed", "Deployment is resumed", now)


def report(rollout: Rollout, now: float, release: Release, *, is_rolling: bool) -> Generator[Request, Response, float | None]:
    """Write the status. Returns when to look again whether the deadline has passed, in seconds.

    A rollout makes progress when more pods are new, ready or available, or fewer are old.
    """
    old = rollout.deployment
    status = _counts(rollout)
    if not release.has(Behaviour.TERMINATING_REPLICAS):
        del status["terminatingReplicas"]
    new = _with_availability(rollout, old | {"status": status}, now)
    if is_rolling:
        new = _with_progress(rollout, new, now)
        new = _with_failure(rollout, new)
    yield from written(old, new)
    found, deadline = condition(new, PROGRESSING), deadline_s(new)
    if not is_rolling or deadline is None or found is None or found.get("reason") in (COMPLETE, TIMED_OUT):
        return None
    return max(_read_update_time(found) + deadline - now, 0) + 1


def _read_update_time(progress: Object) -> float:
    """A condition that a user has written may lack its time, which Go reads as the year 1."""
    return seconds(progress["lastUpdateTime"]) if progress.get("lastUpdateTime") else -inf


def _counts(rollout: Rollout) -> Object:
    """The counts come from the status of the ReplicaSets, so they are as old as that."""
    statuses = [each["status"] for each in rollout.all]
    counts = {
        "observedGeneration": rollout.deployment["metadata"]["generation"],
        "replicas": sum(each.get("replicas", 0) for each in statuses),
        "updatedReplicas": rollout.newest["status"].get("replicas", 0) if rollout.newest else 0,
        "readyReplicas": sum(each.get("readyReplicas", 0) for each in statuses),
        "availableReplicas": sum(map(available, rollout.all)),
        "unavailableReplicas": max(0, sum(map(size, rollout.all)) - sum(map(available, rollout.all))),
    }
    kept = {name: each for name, each in rollout.deployment["status"].items() if name in ("collisionCount", "conditions")}
    terminating = {"terminatingReplicas": sum(each.get("terminatingReplicas", 0) for each in statuses)}
    return {name: count for name, count in counts.items() if count} | terminating | kept


def _with_availability(rollout: Rollout, deployment: Object, now: float) -> Object:
    if deployment["status"].get("availableReplicas", 0) >= rollout.replicas - rollout.max_unavailable:
        message = "Deployment has minimum availability."
        return with_condition(deployment, AVAILABLE, "True", "MinimumReplicasAvailable", message, now)
    message = "Deployment does not have minimum availability."
    return with_condition(deployment, AVAILABLE, "False", "MinimumReplicasUnavailable", message, now)


def _with_progress(rollout: Rollout, deployment: Object, now: float) -> Object:
    old, new = rollout.deployment["status"], deployment["status"]
    present, deadline = condition(deployment, PROGRESSING), deadline_s(deployment)
    if deadline is None:
        return _with_conditions(deployment, _others(deployment, PROGRESSING))
    if present and present.get("reason") == COMPLETE and new.get("replicas", 0) == new.get("updatedReplicas", 0):
        return deployment  # pods that fail after a rollout do not begin a new one
    subject = f'ReplicaSet "{rollout.newest["metadata"]["name"]}"' if rollout.newest else f'Deployment "{_name(deployment)}"'
    if is_complete(rollout, new):
        return progressing(deployment, "True", COMPLETE, f"{subject} has successfully progressed.", now)
    if _has_progress(old, new):
        # A new condition, as its lastUpdateTime begins the deadline anew.
        fresh = _with_conditions(deployment, _others(deployment, PROGRESSING))
        fresh = progressing(fresh, "True", "ReplicaSetUpdated", f"{subject} is progressing.", now)
        if present and present["status"] == "True":
            fresh["status"]["conditions"][-1]["lastTransitionTime"] = present.get("lastTransitionTime")
        return fresh
    if present and present.get("reason") != COMPLETE and _read_update_time(present) + deadline < now:
        return progressing(deployment, "False", TIMED_OUT, f"{subject} has timed out progressing.", now)
    return deployment


def _has_progress(old: Object, new: Object) -> bool:
    def outdated(status: Object) -> int:
        return int(status.get("replicas", 0) - status.get("updatedReplicas", 0))

    rising = ("updatedReplicas", "readyReplicas", "availableReplicas")
    return outdated(new) < outdated(old) or any(new.get(name, 0) > old.get(name, 0) for name in rising)


def _with_failure(rollout: Rollout, deployment: Object) -> Object:
    """Show why a ReplicaSet cannot create pods, first the newest."""
    replica_sets = rollout.old if rollout.newest is None else (rollout.newest, *rollout.old)
    failure = next((found for each in replica_sets if (found := condition(each, FAILURE))), None)
    others = _others(deployment, FAILURE)
    if failure is None:
        return _with_conditions(deployment, others)
    shown = condition(deployment, FAILURE)
    if shown and (shown["status"], shown.get("reason")) == (failure["status"], failure.get("reason")):
        return deployment
    times = {"lastUpdateTime": failure.get("lastTransitionTime")}
    if shown and shown["status"] == failure["status"]:
        times["lastTransitionTime"] = shown.get("lastTransitionTime")
    return _with_conditions(deployment, [*others, failure | times])


def _others(deployment: Object, type_: str) -> list[Object]:
    return [each for each in deployment["status"].get("conditions") or () if each["type"] != type_]


def _with_conditions(deployment: Object, conditions: list[Object]) -> Object:
    rest = {name: each for name, each in deployment["status"].items() if name != "conditions"}
    return deployment | {"status": rest | ({"conditions": conditions} if conditions else {})}


def _name(deployment: Object) -> str:
    return str(deployment["metadata"]["name"])
