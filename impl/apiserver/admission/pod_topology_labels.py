"""Pods have the zone and the region of their node as labels (plugin PodTopologyLabels)."""

from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.release import Behaviour

LABELS = ("topology.kubernetes.io/zone", "topology.kubernetes.io/region")


class PodTopologyLabels(Admission):
    """Labels a binding, from which the pod gets them, or a pod that is created with its node."""

    resources = ("pods",)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def admit(self, write: Write, context: Context) -> Operation[None]:
        if write.value is None or write.old is not None or not context.settings.release.has(Behaviour.POD_TOPOLOGY_LABELS):
            return
        if write.target.subresource == "binding":
            target = write.value["target"]
            name = target.get("name", "") if target.get("kind") == "Node" else ""
        else:
            name = "" if write.target.subresource else write.value["spec"].get("nodeName", "")
        node = self._caches.get(f"/nodes/{name}") if name else None
        found = {
            label: value for label, value in (node or {"metadata": {}})["metadata"].get("labels", {}).items() if label in LABELS
        }
        if found:
            metadata = write.value["metadata"]
            metadata["labels"] = metadata.get("labels", {}) | found
        return
        yield
