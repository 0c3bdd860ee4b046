"""Topology spread constraints: those of a pod, and those that it gets by default (kube-scheduler, plugins/podtopologyspread and
plugins/helper/spread.go)."""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.selectors import Requirement, Selector
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo, Snapshot, remembered
from kubeproof.impl.scheduler.framework.infos import Object
from kubeproof.impl.scheduler.plugins.node_selectors import required_nodes, selector_of_labels
from kubeproof.impl.scheduler.plugins.tolerations import strict_taints, untolerated

HOSTNAME = "kubernetes.io/hostname"
OWNERS = {
    ("v1", "ReplicationController"): "replicationcontrollers",
    ("apps/v1", "ReplicaSet"): "replicasets",
    ("apps/v1", "StatefulSet"): "statefulsets",
}


class Constraint(NamedTuple):
    """The nodes with the same value of the label `key` are a domain. The numbers of selected pods in domains shall be similar."""

    key: str
    max_skew: int
    selector: Selector
    min_domains: int = 1
    honors_node_affinity: bool = True
    honors_taints: bool = False

    def includes_all(self, pod: PodInfo) -> bool:
        """Whether the policies exclude no node at all."""
        return not self.honors_taints and not (self.honors_node_affinity and required_nodes(pod))

    def includes(self, pod: PodInfo, node: ObjectInfo) -> bool:
        """Whether a node counts, according to the policies."""
        required = required_nodes(pod) if self.honors_node_affinity else None
        return (required is None or required.matches(node)) and not (self.honors_taints and untolerated(pod, strict_taints(node)))


def constraints_of(pod: PodInfo, action: str) -> tuple[Constraint, ...]:
    """The pod's own constraints with a value of `whenUnsatisfiable`."""
    return _constraints(pod, pod.spec.get("topologySpreadConstraints") or (), action, None)


def default_constraints(defaults: Iterable[Object], pod: PodInfo, snapshot: Snapshot, action: str) -> tuple[Constraint, ...]:
    """The constraints that a pod without its own gets if a service or a controller selects it."""
    selector = _default_selector(pod, snapshot)
    return _constraints(pod, defaults, action, selector) if selector.requirements else ()


def _constraints(pod: PodInfo, values: Iterable[Object], action: str, selector: Selector | None) -> tuple[Constraint, ...]:
    return tuple(
        [
            Constraint(
                each["topologyKey"],
                each["maxSkew"],
                selector or _selector(pod, each),
                each.get("minDomains") or 1,
                each.get("nodeAffinityPolicy") != "Ignore",
                each.get("nodeTaintsPolicy") == "Honor",
            )
            for each in values
            if each["whenUnsatisfiable"] == action
        ]
    )


def _selector(pod: PodInfo, constraint: Object) -> Selector:
    """The selector, which also requires the pod's own values of `matchLabelKeys`."""
    keys = [key for key in constraint.get("matchLabelKeys") or () if key in pod.labels]
    own = [Requirement(key, "in", (pod.labels[key],)) for key in keys]
    return Selector((*own, *selector_of(constraint.get("labelSelector")).requirements))


def _default_selector(pod: PodInfo, snapshot: Snapshot) -> Selector:
    """What all services that select the pod and its controller have in common."""
    labels: dict[str, str] = {}
    requirements: tuple[Requirement, ...] = ()
    for service in snapshot.all("services", pod.namespace):
        if _service_selector(service).matches(pod.labels):
            labels |= service.spec.get("selector") or {}
    for owner in pod.object["metadata"].get("ownerReferences") or ():
        resource = OWNERS.get((owner["apiVersion"], owner["kind"])) if owner.get("controller") else None
        controller = snapshot.get(resource, owner["name"], pod.namespace) if resource else None
        if controller and resource == "replicationcontrollers":
            labels |= controller.spec.get("selector") or {}
        elif controller:
            requirements = selector_of(controller.spec.get("selector")).requirements
    return Selector((*selector_of_labels(labels).requirements, *requirements))


@remembered
def _service_selector(service: ObjectInfo) -> Selector:
    return selector_of_labels(service.spec.get("selector") or {})
