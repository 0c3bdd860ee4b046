"""Partial-order reductions of the failover model: orders of steps that the search skips, because another order covers them.

For example, a kubelet removes a terminating pod immediately instead of at every possible later point. The faults `node` and
`restore` need such reductions. They assume what holds under these faults once no restore can follow: there is one leader of each
kind, and it knows the outcome of its writes. `ignores_leaving_pods` is the exception.

Each skipped state can reach an explored one without using a budget. Tests compare verdicts, hazards and final states with those
of a search without shortcuts.
"""

from functools import cache

from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import PODS_PER_NODE_MAX, Given
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import CONTAINERS, OLD, Item
from kubeproof.conformance.systems.kubernetes.model.objects import LABELS
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.pods import has_ended, is_deleted

SOME_NODE = "some-node"
"""The placeholder for the node of a finished or lingering pod, once it no longer matters which node that was."""


@cache
def is_leaving(item: Item) -> bool:
    """Whether an item is a terminating pod that its owner no longer counts. Its kubelet removes it as soon as it can.

    Such a pod only keeps other pods off its node, and its Job from finishing. Since all nodes with capacity are equally good,
    whatever can happen before the removal can also happen after it. That is not so for a StatefulSet, which needs the pod's
    name.
    """
    is_uncounted = item.collection == "pods" and item.owner.startswith(("ReplicaSet:", "Job:")) and not is_tracked(item.value)
    return is_uncounted and is_deleted(item.value) and bool(item.node)


def ignores_leaving_pods(given: Given) -> bool:
    """Whether leaving pods can be removed immediately under every kind of fault.

    The ReplicaSet controller ignores them even with a stale cache, and not even two schedulers overcommit a node with small ones.
    """
    return given.is_revised and given.kind in ("Deployment", "ReplicaSet") and given.pods_per_node == PODS_PER_NODE_MAX


def forget_leaving_pods(items: list[Item]) -> list[Item]:
    """Omit the leaving pods, with their containers. That is for those of a lost node, where `ignores_leaving_pods` holds."""
    leaving = {item.uid for item in items if is_leaving(item)}
    return [item for item in items if item.uid not in leaving] if leaving else items


def let_pods_linger(items: list[Item]) -> list[Item]:
    """Forget the owner, the version, the node and the status of each leaving pod. No kubelet removes it then."""
    leaving = {item.uid for item in items if is_leaving(item)}
    kept = [item for item in items if item.collection != CONTAINERS or item.uid not in leaving]
    return [_make_lingering(item) if item.uid in leaving else item for item in kept]


def is_never_delayed(request: Item) -> bool:
    """Whether it creates a pod with a generated name.

    That always succeeds, and while its controller waits, nothing else depends on the absence of the pod. So whatever can happen
    before the creation can also happen after it.
    """
    return request.key == "pods/"


def retire_finished_pods(items: list[Item]) -> list[Item]:
    """Reduce each finished pod of a Job, once its containers have stopped, to what the Job needs in order to count it.

    Such a pod does not occupy its node, and its finalizer keeps it whether or not it is deleted.
    """
    ended = {item.uid for item in items if _retire(item)}
    if not ended:
        return items
    ended -= {item.uid for item in items if item.collection == CONTAINERS and not item.value["status"]}
    kept = [item for item in items if item.collection != CONTAINERS or item.uid not in ended]
    return [retired if (retired := _retire(item)) and item.uid in ended else item for item in kept]


def drop_stray_containers(items: list[Item]) -> list[Item]:
    """Omit exited containers whose pod is bound to another node. Only a restore leaves these, and they hinder nothing."""
    exited = [item for item in items if item.collection == CONTAINERS and item.value["status"]]
    if not exited:
        return items
    nodes = {item.uid: item.node for item in items if item.collection == "pods" and item.node}
    return [item for item in items if item not in exited or nodes.get(item.uid, item.node) == item.node]


@cache
def _make_lingering(item: Item) -> Item:
    pod = item.value
    metadata = {name: value for name, value in pod["metadata"].items() if name != "ownerReferences"} | {"labels": LABELS}
    containers = [container | {"image": OLD} for container in pod["spec"]["containers"]]
    spec = pod["spec"] | {"nodeName": SOME_NODE, "containers": containers}
    return Item.intern(pod | {"metadata": metadata, "spec": spec, "status": {"phase": "Unknown"}})


@cache
def _retire(item: Item) -> Item | None:
    """Return a finished, uncounted pod of a Job without its node and its deletion. Return None for any other item."""
    pod = item.value
    if item.collection != "pods" or not has_ended(pod) or not is_tracked(pod):
        return None
    metadata = {name: value for name, value in pod["metadata"].items() if not name.startswith("deletion")}
    status = {name: value for name, value in pod["status"].items() if name in ("phase", "qosClass")}
    return Item.intern(pod | {"metadata": metadata, "spec": pod["spec"] | {"nodeName": SOME_NODE}, "status": status})
