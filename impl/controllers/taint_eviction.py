"""Deletes pods that do not tolerate a taint NoExecute of their node, at once or after the time for which they tolerate it.

See kubernetes, pkg/controller/tainteviction/taint_eviction.go.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from functools import partial

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Controller, Next, Step, Watched, sent_unless_gone
from kubeproof.impl.client.requests import NODES, PODS, Object, get
from kubeproof.impl.client.view import Key, View, by_node, key_of
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.disruptions import end_pod
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.node_taints import taints_of
from kubeproof.impl.controllers.pods import condition

REASON = "DeletionByTaintManager"
MESSAGE = "The node has a taint NoExecute that the pod does not tolerate, or not for longer."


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


def _reconcile(bugs: Bugs, fixes: Fixes, view: View, due: float | None, key: Key, now: float) -> Step:
    """Delete a pod when its time has come. `due` stays the same until it tolerates all taints for ever, or there are none."""
    pod = view.get(PODS, key)
    node = view.get(NODES, ("", pod["spec"].get("nodeName") or "")) if pod else None
    if pod is None or node is None:
        return None
    tolerated_s = tolerance_s(pod, node)
    if tolerated_s is None:
        return None
    due = now if not tolerated_s else now + tolerated_s if due is None else due
    if now < due:
        return Next(due, due - now)
    if not bugs.unseen_taints_stay and not (yield from _is_tainted(pod, node)):
        return None
    # The timer has only the name, so it evicts a successor that is not cached yet (addConditionAndDeletePod).
    latest = yield from sent_unless_gone(get(PODS.path(*key)))
    if latest is None or (fixes.deletes_with_uid and latest["metadata"]["uid"] != pod["metadata"]["uid"]):
        return None
    marked = condition(latest, "DisruptionTarget") or {}
    # UpdatePodCondition does not compare observedGeneration.
    is_marked = marked.get("status") == "True" and marked.get("reason") == REASON
    reason = "" if is_marked else REASON
    yield from end_pod(view.release, fixes, latest, now, reason, MESSAGE, is_forced=bugs.evicted_pods_forgotten)
    return None


def tolerance_s(pod: Object, node: Object) -> float | None:
    """For how long a pod tolerates the taints of its node: None for ever."""
    times = []
    for taint in taints_of(node, "NoExecute"):
        matching = [each for each in pod["spec"].get("tolerations") or () if tolerates(each, taint)]
        if not matching:
            return 0
        times += [max(0, each["tolerationSeconds"]) for each in matching[:1] if each.get("tolerationSeconds") is not None]
    return min(times, default=None)


def tolerates(toleration: Object, taint: Object) -> bool:
    """Whether a toleration is about a taint."""
    if toleration.get("effect") not in (None, "", taint["effect"]) or toleration.get("key") not in (None, "", taint["key"]):
        return False
    return toleration.get("operator") == "Exists" or toleration.get("value", "") == taint.get("value", "")


def _is_tainted(pod: Object, node: Object) -> Generator[Request, Response, bool]:
    """Whether the node still has taints that the pod does not tolerate for ever. The view may be late."""
    found = yield from sent_unless_gone(get(NODES.path("", node["metadata"]["name"])))
    return found is not None and tolerance_s(pod, found) is not None
