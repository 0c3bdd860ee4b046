"""Removes pods for which no kubelet will do it: their node is gone or out of service, or they were never bound to one.

Pods that have ended stay until there are too many. See kubernetes, pkg/controller/podgc/gc_controller.go.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial

from kubeproof.impl.client.controller import Controller, Failed, Next, Step, Watched, Work, no_keys
from kubeproof.impl.client.requests import NODES, PODS, Object, get
from kubeproof.impl.client.view import View
from kubeproof.impl.controllers.disruptions import end_pod
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.node_taints import OUT_OF_SERVICE
from kubeproof.impl.controllers.options import Options
from kubeproof.impl.controllers.pods import has_ended, is_deleted, is_ready
from kubeproof.impl.release import Release

PERIOD_S = 20
QUARANTINE_S = 40
"""The time from a pass that finds a node missing from the cache until the API server is asked for that node."""
Missing = tuple[tuple[str, float], ...]
"""The nodes in quarantine, each with the time at which its quarantine began."""


def pod_garbage_collector(options: Options, fixes: Fixes = NO_FIXES) -> Controller:
    """The controller that looks at all pods periodically."""
    watches = tuple([Watched(each, no_keys) for each in (PODS, NODES)])
    # A threshold of 0 or less turns the collection of ended pods off (gc).
    threshold = options.terminated_pod_gc_threshold if options.terminated_pod_gc_threshold > 0 else None
    reconcile = partial(collect_pods, threshold, fixes)
    return Controller("pod-garbage-collector", watches, reconcile, ("pods",))


def collect_pods(threshold: int | None, fixes: Fixes, view: View, missing: Missing | None, _key: str, now: float) -> Step:
    """Make one pass. `threshold` is the number of ended pods that may stay, or None if all may."""
    pods = view.all(PODS)
    for pod in (*_surplus(pods, threshold), *_stuck(view, pods)):
        yield from _remove(view.release, fixes, pod, now)
    names = {name for each in pods if (name := each["spec"].get("nodeName")) and view.get(NODES, ("", name)) is None}
    since = dict(missing or ())
    due = {name for name in since if now >= since[name] + QUARANTINE_S}
    # A quarantine is an entry of a delaying queue. It goes on if its node returns, and begins anew after it ends (gcOrphaned).
    since = dict.fromkeys(names, now) | {name: time for name, time in since.items() if name not in due}
    for name in sorted(names):
        if name in due and (yield get(NODES.path("", name))).code == 404:
            for pod in pods:
                if pod["spec"].get("nodeName") == name:
                    yield from _remove(view.release, fixes, pod, now, "DeletionByPodGC", "The node of the pod is gone.")
    return Next(tuple(sorted(since.items())), PERIOD_S)


def _surplus(pods: list[Object], threshold: int | None) -> list[Object]:
    """The first pods that have ended, if there are more than the threshold."""
    if threshold is None:
        return []
    over = [each for each in pods if has_ended(each)]
    return sorted(over, key=_rank)[: max(0, len(over) - threshold)]


def _rank(pod: Object) -> tuple[bool, str, str]:
    """Pods that a kubelet has evicted go first, and then the oldest (byEvictionAndCreationTimestamp)."""
    is_evicted = pod["status"]["phase"] == "Failed" and pod["status"].get("reason") == "Evicted"
    return not is_evicted, pod["metadata"]["creationTimestamp"], pod["metadata"]["name"]


def _stuck(view: View, pods: list[Object]) -> Iterator[Object]:
    """Pods that are being deleted, but have no node or one that is out of service."""
    for pod in filter(is_deleted, pods):
        name = pod["spec"].get("nodeName")
        node = view.get(NODES, ("", name)) if name else None
        taints = node["spec"].get("taints") or () if node else ()
        if not name or (node and not is_ready(node) and any(each["key"] == OUT_OF_SERVICE for each in taints)):
            yield pod


def _remove(release: Release, fixes: Fixes, pod: Object, now: float, reason: str = "", message: str = "") -> Work:
    """Delete a pod immediately. It counts as failed if it has not ended. After an error it waits for the next period."""
    with suppress(Failed):
        if has_ended(pod):
            yield from end_pod(release, fixes, pod, now, is_forced=True)
        else:
            yield from end_pod(release, fixes, pod, now, reason, message, "Failed", is_forced=True)
