"""Deletes pods that do not tolerate a taint NoExecute of their node, at once or after the time for which they tolerate it.

See kubernetes, pkg/controller/tainteviction/taint_eviction.go.
"""

from collections.abc import Generator, Iterable
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Step, Watched, Work, sent_unless_gone
from kubeproof.impl.client.requests import NODES, PODS, Object, get
from kubeproof.impl.client.view import Key, View, by_node, key_of
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.disruptions import end_pod
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.node_taints import taints_of
from kubeproof.impl.controllers.pods import condition
from kubeproof.impl.release import Release

REASON = "DeletionByTaintManager"
MESSAGE = "Taint manager: deleting due to NoExecute taint"
"""It is the text of the release, since a mark with any other one is written again."""
ATTEMPTS = 5
RETRY_S = 0.01


class Timer(NamedTuple):
    """When a pod is to be evicted, and how many attempts have failed since."""

    due: float
    failures: int = 0


def taint_eviction(bugs: Bugs, fixes: Fixes = NO_FIXES) -> Controller:
    """The controller that evicts pods."""
    return Controller(
        "node-controller",
        (Watched(PODS, _pod), Watched(NODES, _pods)),
        partial(_reconcile, bugs, fixes),
        flag_name="taint-eviction-controller",
    )


def _pod(_view: View, change: Change) -> Iterable[Key]:
    facts = [each and (each["spec"].get("nodeName"), each["spec"].get("tolerations")) for each in (change.old, change.new)]
    return (key_of(change.value),) if facts[0] != facts[1] else ()


def _pods(view: View, change: Change) -> Iterable[Key]:
    old, new = [taints_of(each, "NoExecute") if each else [] for each in (change.old, change.new)]
    return [key_of(each) for each in view.select(PODS, by_node, key_of(change.value).name)] if old != new else ()


def _reconcile(bugs: Bugs, fixes: Fixes, view: View, timer: Timer | None, key: Key, now: float) -> Step:
    """Delete a pod when its time has come."""
    pod = view.get(PODS, key)
    if pod is None or not pod["spec"].get("nodeName"):
        return None
    # The deletion of a node cancels no timer (handleNodeUpdate).
    if node := view.get(NODES, ("", pod["spec"]["nodeName"])):
        tolerated_s = tolerance_s(pod, node)
        if tolerated_s is None:
            return None
        # A timer keeps its time while the pod has a toleration for each taint, however short that is (processPodOnNode).
        if timer is None:
            timer = Timer(now + tolerated_s)
        elif not all(_find_toleration(pod, taint) for taint in taints_of(node, "NoExecute")):
            timer = timer._replace(due=now)
    if timer is None:
        return None
    if now < timer.due:
        return Next(timer, timer.due - now)
    try:
        yield from _evict(bugs, fixes, view.release, pod, now)
    except Failed:
        if not bugs.evictions_abandoned:
            raise
        # After the last attempt the timer is dropped, so a later change starts the whole toleration again (deletePodHandler).
        if timer.failures + 1 < ATTEMPTS:
            return Next(Timer(timer.due, timer.failures + 1), RETRY_S)
    return None


def _evict(bugs: Bugs, fixes: Fixes, release: Release, pod: Object, now: float) -> Work:
    """Make one attempt to mark and delete a pod. Raises Failed."""
    if not bugs.unseen_taints_stay and not (yield from _is_tainted(pod)):
        return
    # The timer has only the name, so it evicts a successor that is not cached yet (addConditionAndDeletePod).
    latest = yield from sent_unless_gone(get(PODS.path(*key_of(pod))))
    if latest is None or (fixes.deletes_with_uid and latest["metadata"]["uid"] != pod["metadata"]["uid"]):
        return
    marked = condition(latest, "DisruptionTarget") or {}
    # UpdatePodCondition does not compare observedGeneration.
    is_marked = [*map(marked.get, ("status", "reason", "message", "lastProbeTime"))] == ["True", REASON, MESSAGE, None]
    reason = "" if is_marked else REASON
    yield from end_pod(release, fixes, latest, now, reason, MESSAGE, is_forced=bugs.evicted_pods_forgotten)


def tolerance_s(pod: Object, node: Object) -> float | None:
    """For how long a pod tolerates the taints of its node: None for ever."""
    times = []
    for taint in taints_of(node, "NoExecute"):
        toleration = _find_toleration(pod, taint)
        if toleration is None:
            return 0
        if toleration.get("tolerationSeconds") is not None:
            times.append(max(0, toleration["tolerationSeconds"]))
    return min(times, default=None)


def _find_toleration(pod: Object, taint: Object) -> Object | None:
    """Only the first toleration of a taint counts (GetMatchingTolerations)."""
    return next((each for each in pod["spec"].get("tolerations") or () if tolerates(each, taint)), None)


def tolerates(toleration: Object, taint: Object) -> bool:
    """Whether a toleration is about a taint."""
    if toleration.get("effect") not in (None, "", taint["effect"]) or toleration.get("key") not in (None, "", taint["key"]):
        return False
    return toleration.get("operator") == "Exists" or toleration.get("value", "") == taint.get("value", "")


def _is_tainted(pod: Object) -> Generator[Request, Response, bool]:
    """Whether the node still has taints that the pod does not tolerate for ever. The view may be late."""
    found = yield from sent_unless_gone(get(NODES.path("", pod["spec"]["nodeName"])))
    return found is not None and tolerance_s(pod, found) is not None
