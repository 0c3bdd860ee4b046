"""Decides whether an object keeps to its case, so that a hundred cases of a family can be recorded in one cluster.

A namespace keeps most objects apart. Whatever reaches beyond it must carry `zzns`, which stands for the case's namespace.
"""

from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.systems.kubernetes.corpus.case import Object
from kubeproof.conformance.systems.kubernetes.corpus.families import HINTS, KINDS, SHARED_NODES, Family
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN
from kubeproof.conformance.systems.kubernetes.corpus.session import NODE_LIFECYCLE

HOSTNAME = "kubernetes.io/hostname"
REGION = "topology.kubernetes.io/region"
RACK = f"{OWN}-rack"
"""No node of another case has this label."""
DOMAINS = (HOSTNAME, REGION, "topology.kubernetes.io/zone")
OWN_VALUES = frozenset(
    {*DOMAINS, "failure-domain.beta.kubernetes.io/region", "failure-domain.beta.kubernetes.io/zone"}
    | {"nodeName", "nominatedNodeName", "volume.kubernetes.io/selected-node"}
    | {"volumeName", "persistentVolumeName", "volumeHandle", "storageClassName", "volume.beta.kubernetes.io/storage-class"}
)
"""Fields, labels and annotations that name something without a namespace."""
SHARED_NODE_NAMES = tuple(node["metadata"]["name"] for node in SHARED_NODES)
DEFAULT_CLASS = frozenset({"storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class"})
"""A class with such an annotation would get the claims of all cases."""
TOPOLOGY_AWARE = frozenset({"service.kubernetes.io/topology-mode", "service.kubernetes.io/topology-aware-hints"})
"""The hints of a Service with such an annotation follow the capacity of all nodes."""
ATTACH_DETACH = "persistentvolume-attach-detach-controller"
CLAIM_FIELDS = frozenset({"name", "persistentVolumeClaim", "ephemeral"})
CSI_OR_UNATTACHED = frozenset({"csi", "hostPath", "local", "nfs"})
"""Only these sources are used with attachments. An in-tree disk has a name that other cases may use, too."""


def is_apart(family: Family, value: Object) -> bool:
    """Return whether an object can neither affect another case nor be affected by one."""
    metadata = value.get("metadata", {})
    if not KINDS[value["kind"]].namespaced and not metadata.get("name", "").startswith((OWN, f"{{attachment {OWN}")):
        return False
    if metadata.get("namespace", OWN) != OWN or not DEFAULT_CLASS.isdisjoint(metadata.get("annotations", ())):
        return False
    prefixes = (OWN, *SHARED_NODE_NAMES) if family.name == HINTS else (OWN,)
    return _is_kind_apart(family, value) and all(_is_part_apart(part, prefixes) for part in _iter_parts(value))


def _is_kind_apart(family: Family, value: Object) -> bool:
    labels, spec = value["metadata"].get("labels", {}), value.get("spec", {})
    has_attachments = ATTACH_DETACH in family.components
    match value["kind"]:
        case "Namespace":
            return bool(value["metadata"]["name"] == OWN)
        case "Node":  # The rate of evictions depends on all nodes of a zone, and those without labels share one.
            return REGION in labels or NODE_LIFECYCLE not in family.components
        case "Pod" if family.has_scheduler:
            return bool(spec.get("nodeName")) or OWN in spec.get("nodeSelector", ())
        case "Pod" if has_attachments:
            return all(volume.keys() <= CLAIM_FIELDS for volume in spec.get("volumes", ()))
        case "PersistentVolume" if has_attachments:
            return not CSI_OR_UNATTACHED.isdisjoint(spec)
        case "Service":
            return family.name == HINTS or TOPOLOGY_AWARE.isdisjoint(value["metadata"].get("annotations", ()))
        case "DaemonSet":
            return OWN in spec.get("template", {}).get("spec", {}).get("nodeSelector", ())
        case "PersistentVolume":  # The pod that recycles a volume runs in the namespace `default`.
            is_recycled = spec.get("persistentVolumeReclaimPolicy") == "Recycle" and ("hostPath" in spec or "nfs" in spec)
            return "storageClassName" in spec and not is_recycled
        case "ClusterRole":
            selectors = value.get("aggregationRule", {}).get("clusterRoleSelectors", ())
            return all(OWN in selector.get("matchLabels", ()) for selector in selectors)
    return True


def _is_part_apart(part: Object, prefixes: tuple[str, ...]) -> bool:
    if any(not str(part[key]).startswith(prefixes) for key in OWN_VALUES.intersection(part)):
        return False
    if "topologyKey" not in part or part["topologyKey"] == RACK:
        return True
    counts_other_cases = "namespaceSelector" in part or part.get("nodeAffinityPolicy") == "Ignore"
    return part["topologyKey"] in DOMAINS and not counts_other_cases


def _iter_parts(value: Any) -> Iterator[Object]:
    """Yield each struct and map within a value."""
    if isinstance(value, dict):
        yield value
    if isinstance(value, dict | list):
        for child in value.values() if isinstance(value, dict) else value:
            yield from _iter_parts(child)
