"""The rolling update of a DaemonSet (pkg/controller/daemon/update.go)."""

from typing import NamedTuple

from kubeproof.impl.client.controller import Failed
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.daemon_pods import Fit, is_updated
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.controllers.pods import is_available, is_deleted
from kubeproof.impl.controllers.ties import Pick


class Changes(NamedTuple):
    """The nodes that get a pod, and the pods that are deleted."""

    missing: list[str]
    surplus: list[Object]


class Daemons(NamedTuple):
    """A DaemonSet and its pods at one moment."""

    daemon_set: Object
    hash: str
    """That of the present template."""
    fits: dict[str, Fit]
    """Of each node."""
    pods: dict[str, list[Object]]
    """By the nodes for which they were made, the oldest first."""
    now: float

    def is_new(self, pod: Object) -> bool:
        """Whether a pod has the present template."""
        return is_updated(self.daemon_set, self.hash, pod)

    def is_available(self, pod: Object) -> bool:
        """Whether a pod has been ready for long enough."""
        return is_available(pod, self.daemon_set["spec"].get("minReadySeconds", 0), self.now)

    def limit(self, name: str, total: int) -> int:
        """How many pods a limit of the update strategy allows. Percentages are rounded up."""
        strategy = self.daemon_set["spec"]["updateStrategy"]
        limits = strategy.get("rollingUpdate") or {} if strategy["type"] == "RollingUpdate" else {}
        return pods_of_limit(limits.get(name), total, rounds_up=True)


def surge_of(daemons: Daemons) -> int:
    """Whether a node may have two pods during an update."""
    return daemons.limit("maxSurge", 1)


def replace_outdated(daemons: Daemons, pick: Pick) -> Changes:
    """The next changes of a rolling update. Unavailable old pods are replaced whatever the limits are. Raises Failed."""
    total = sum(fit.runs for fit in daemons.fits.values())
    surge, unavailable = daemons.limit("maxSurge", total), daemons.limit("maxUnavailable", total)
    nodes = {*daemons.pods, *[node for node, fit in daemons.fits.items() if fit.runs]}
    pairs = {node: _old_and_new(daemons, node) for node in sorted(nodes, reverse=True)}  # Kubernetes takes them in any order
    # A node with several old or several new pods is left to the next correction, and counts against the limit.
    single = {node: pair for node, pair in pairs.items() if pair is not None}
    crowded = len(pairs) - len(single)
    if surge:
        return _create_first(daemons, single, surge - crowded, total, pick)
    if total and not unavailable:
        unavailable = 1
    return _delete_first(daemons, single, unavailable - crowded, pick)


Pair = tuple[Object | None, Object | None]


def _old_and_new(daemons: Daemons, node: str) -> Pair | None:
    """The old and the new pod of a node that are not being deleted, or None if it has several of one sort."""
    pods = [pod for pod in daemons.pods.get(node, ()) if not is_deleted(pod)]
    old, new = [pod for pod in pods if not daemons.is_new(pod)], [pod for pod in pods if daemons.is_new(pod)]
    if len(old) > 1 or len(new) > 1:
        return None
    return old[0] if old else None, new[0] if new else None


def _delete_first(daemons: Daemons, pairs: dict[str, Pair], limit: int, pick: Pick) -> Changes:
    broken, healthy, missing = [], [], 0
    for old, new in pairs.values():
        if old is None or new is not None:
            missing += old is not None or new is None or not daemons.is_available(new)
        elif daemons.is_available(old):
            healthy.append(old)
        else:
            broken.append(old)
    return Changes([], [*broken, *pick(healthy, max(0, limit - missing - len(broken)))])


def _create_first(daemons: Daemons, pairs: dict[str, Pair], limit: int, total: int, pick: Pick) -> Changes:
    """Old pods of nodes that are to have none any more stay as long as they are needed to have enough available ones."""
    urgent: list[str] = []
    others: list[str] = []
    surplus: list[Object] = []
    unneeded: list[Object] = []
    waiting = 0
    available = sum(daemons.is_available(pod) for old, new in pairs.values() if (pod := old or new))
    for node, (old, new) in pairs.items():
        if old is None:
            continue
        if new is not None:
            if daemons.is_available(new):
                surplus.append(old)
            else:
                waiting += 1
        elif node not in daemons.fits:
            raise Failed(f"the node {node} of an old pod does not exist")
        elif not daemons.fits[node].runs:
            (unneeded if daemons.is_available(old) else surplus).append(old)
        else:
            (others if daemons.is_available(old) else urgent).append(node)
    surplus += pick(unneeded, max(0, available - total))
    return Changes([*urgent, *pick(others, max(0, limit - waiting))], surplus)
