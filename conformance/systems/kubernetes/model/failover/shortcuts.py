"""Orders of steps that a search can leave out, because another order does all that they do.

The faults `node` and `restore` need these. All assume what holds there once no restore is to come: one leader of each kind,
which knows the outcome of its writes. Each state that is left out can reach one that remains, without using a budget. Tests
compare verdicts, hazards and final states with those of a search without shortcuts.
"""

from __future__ import annotations

from functools import cache

from kubeproof.conformance.systems.kubernetes.model.failover.items import CONTAINERS, Item
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import has_ended, is_deleted

SOME_NODE = "some-node"
"""The node of a pod for which it does not matter any more."""


@cache
def is_leaving(item: Item) -> bool:
    """Whether it is a terminating pod that its owner has given up. Its kubelet removes it in the step that makes this possible.

    Such a pod only keeps others from its node, and its Job from finishing. As all nodes with room are equally good, whatever can
    happen before the removal can also happen after it. That is not so for a StatefulSet, which needs the name of the pod.
    """
    is_given_up = item.collection == "pods" and item.owner.startswith(("ReplicaSet:", "Job:")) and not is_tracked(item.value)
    return is_given_up and is_deleted(item.value) and bool(item.node)


def is_never_delayed(request: Item) -> bool:
    """Whether it creates a pod with a generated name.

    That always succeeds, and while its controller waits, nothing else depends on the absence of the pod. So whatever can happen
    before the creation can also happen after it.
    """
    return request.key == "pods/"


def with_retired(items: list[Item]) -> list[Item]:
    """Reduce each pod of a Job that has ended, and whose containers do not run, to what is left to do: its Job has to count it.

    It does not occupy its node, and its finalizer keeps it whether it is deleted or not.
    """
    ended = {each.uid for each in items if _retired(each)}
    if not ended:
        return items
    ended -= {each.uid for each in items if each.collection == CONTAINERS and not each.value["status"]}
    kept = [each for each in items if each.collection != CONTAINERS or each.uid not in ended]
    return [retired if (retired := _retired(each)) and each.uid in ended else each for each in kept]


def without_strays(items: list[Item]) -> list[Item]:
    """Omit exited containers whose pod is bound to another node. Only a restore leaves these, and they hinder nothing."""
    exited = [each for each in items if each.collection == CONTAINERS and each.value["status"]]
    if not exited:
        return items
    nodes = {each.uid: each.node for each in items if each.collection == "pods" and each.node}
    return [each for each in items if each not in exited or nodes.get(each.uid, each.node) == each.node]


@cache
def _retired(item: Item) -> Item | None:
    pod = item.value
    if item.collection != "pods" or not has_ended(pod) or not is_tracked(pod):
        return None
    metadata = {name: each for name, each in pod["metadata"].items() if not name.startswith("deletion")}
    status = {name: each for name, each in pod["status"].items() if name in ("phase", "qosClass")}
    return Item.of(pod | {"metadata": metadata, "spec": pod["spec"] | {"nodeName": SOME_NODE}, "status": status})
