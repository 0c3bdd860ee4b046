"""Pods are resized only as far as their node allows it (plugin PodResizeValidator)."""

from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.amounts import QOS, ZERO, of_pod, parsed, plus
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.errors import Cause
from kubeproof.impl.apiserver.storage import Operation, WatchCaches

SYSTEM = "kubernetes.io/os"


class PodResizeValidator(Admission):
    """Compares the requests of the pod with what its node has."""

    resources = ("pods",)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        value, old = write.value, write.old
        if value is None or old is None or write.target.subresource != "resize":
            return
        name = value["spec"].get("nodeName")
        if not name or value["metadata"]["generation"] == old["metadata"]["generation"]:
            return
        node = self._caches.get(f"/nodes/{name}")
        if node is None:
            raise forbidden(write, f'node "{name}" not found')
        system = node["metadata"].get("labels", {}).get(SYSTEM, "linux")
        if system != "linux":
            message = f'pod resize is only supported on linux nodes, node "{name}" is "{system}"'
            raise forbidden(write, message, Cause("", "UnsupportedPlatform"))
        requests = plus(of_pod(value["spec"], "requests"), parsed(value["spec"].get("overhead")))
        present = parsed(node["status"].get("allocatable"))
        missing = [each for each in QOS if requests.get(each, ZERO).nanos > present.get(each, ZERO).nanos]
        if missing:
            shown = "; ".join(f"{each}, requested: {requests[each]}, allocatable: {present.get(each, ZERO)}" for each in missing)
            message = f"node didn't have enough allocatable resources: {shown}"
            raise forbidden(write, message, Cause("", "NodeCapacity"))
        return
        yield
