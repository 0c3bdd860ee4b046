"""Tells which objects belong to others, and what a trace keeps of them.

Of what an add-on puts into a sandbox, a trace has the names of ConfigMaps and ServiceAccounts, which quotas count. It also has
what decides the fate of the test's pods: quotas, disruption budgets, and reduced pods. It lacks the add-on's other objects.

While a pod of others is on a simulated node, it is part of the trace, without its environment, commands and annotations. Its
node grows by the processors and the memory that it requests, so that a plan has the capacity that it counts on.
"""

from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase

from kubeproof.conformance.conform.cluster.api import OWNERS
from kubeproof.conformance.conform.cluster.isolation import NO_SCHEDULER, PLANNED_IMAGE, PREFIX, RUN, SANDBOX, list_fields
from kubeproof.conformance.record.kubernetes.ownership import DERIVED, Ownership
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items, labels, name, namespace, node_of, owners

SYSTEM_NAMESPACES = (
    "kube-*",
    "*-system",
    "local-path-storage",  # kind
    "kubernetes-dashboard",  # minikube
    "gke-*",
    "gmp-*",
    "amazon-*",
    "aws-*",
    "aks-*",
    "tigera-operator",
    "calico-*",
    "openshift-*",
)
ADD_ON_LABELS = ("addonmanager.kubernetes.io/mode", "kubernetes.io/minikube-addons", "kubernetes.azure.com/managedby")
"""Distributions put these on the namespaces that they manage."""
METADATA = ("name", "namespace", "uid", "resourceVersion", "labels", "creationTimestamp", "deletionTimestamp")
SPEC = ("nodeName", "priority", "affinity", "tolerations", "overhead", "resources", "hostNetwork", "dnsPolicy", "restartPolicy")
CONTAINER = ("name", "resources", "ports", "restartPolicy")
STATUS = ("phase", "nominatedNodeName")
IDENTITY = (*(field for field in METADATA if field != "labels"), "generation", "ownerReferences", "finalizers")
OF_CONTROLLERS = ("node.alpha.kubernetes.io/", "volumes.kubernetes.io/")
"""The prefixes of the annotations of a node that the tested controllers read or write."""
KEPT = {"ConfigMap": (), "ServiceAccount": (), "ResourceQuota": ("spec", "status"), "PodDisruptionBudget": ("spec", "status")}
"""The kinds whose foreign objects a trace has, other than pods and nodes, with their fields beside the metadata."""


def make_ownership(prefix: str) -> Ownership:
    """Return what recognises the objects of a run. Controllers copy the marks of isolation.py from the templates."""

    def is_marked(plural: str, value: Object) -> bool:
        if labels(value).get(RUN) == prefix:
            return True
        return plural in DERIVED and any(
            key == SANDBOX or child == PLANNED_IMAGE or (key == "storageClassName" and str(child).startswith(prefix))
            for key, child in list_fields(value)
        )

    return Ownership(is_marked)


def reduce_foreign(value: Object) -> Object:
    """Return what a trace keeps of an object of others."""
    if value["kind"] == "Pod":
        return reduce_pod(value)
    if value["kind"] == "Node":  # The scheduler reads its labels, its spec and its status.
        annotations = at(value, "metadata", "annotations") or {}
        kept = {key: text for key, text in annotations.items() if key.startswith(OF_CONTROLLERS)}
        metadata = _select(value["metadata"], (*IDENTITY, "labels")) | ({"annotations": kept} if kept else {})
        return value | {"metadata": metadata}
    fields = ("apiVersion", "kind", *KEPT.get(value["kind"], ()))
    return _select(value, fields) | {"metadata": _select(value["metadata"], IDENTITY)}


def list_user_workloads(served: Mapping[str, Sequence[Object]]) -> Iterator[Object]:
    """Yield the workloads and pods that neither came with the cluster nor belong to a run of the test."""
    managed = {name(value) for value in served.get("Namespace", ()) if labels(value).keys() & ADD_ON_LABELS}
    for kind in (*OWNERS, "Pod"):
        for value in served.get(kind, ()) if kind != "Service" else ():
            within = namespace(value)
            is_system = within in managed or any(fnmatchcase(within, pattern) for pattern in SYSTEM_NAMESPACES)
            if not (is_system or PREFIX.match(within)):
                yield value


def is_stranded(pod: Object) -> bool:
    """Whether a pod of others is bound to a simulated node, where it never starts. That of a DaemonSet has no other place."""
    is_daemon = any(owner.get("kind") == "DaemonSet" for owner in owners(pod))
    return bool(PREFIX.match(node_of(pod))) and not (is_daemon or PREFIX.match(namespace(pod)))


def find_host(pod: Object) -> str:
    """Return the node that a pod is bound to, or the one for which it may preempt others."""
    required = at(pod, "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
    # The DaemonSet controller names the node of a pod in this way.
    fields = [field for term in items(required, "nodeSelectorTerms") for field in items(term, "matchFields")]
    named = [value for field in fields if field.get("operator") == "In" for value in items(field, "values")]
    return str(node_of(pod) or at(pod, "status", "nominatedNodeName") or next(iter(named), ""))


def reduce_pod(pod: Object) -> Object:
    """Return what a foreign pod means for the placement of others.

    Its environment and commands may be confidential, and the trace lacks its owner and its volumes. No checked scheduler is
    responsible for it, since the trace does not show why it may have to wait.
    """
    spec = _select(pod.get("spec"), SPEC) | {"schedulerName": NO_SCHEDULER}
    for field in ("containers", "initContainers"):
        spec[field] = [_select(container, CONTAINER) for container in items(pod, "spec", field)]
    return pod | {"metadata": _select(pod["metadata"], METADATA), "spec": spec, "status": _select(pod.get("status"), STATUS)}


def _select(value: Object | None, fields: Sequence[str]) -> Object:
    return {field: child for field, child in (value or {}).items() if field in fields}
