"""Pods stay for five minutes on a node that is not ready, unless they say something else (plugin DefaultTolerationSeconds)."""

from kubeproof.impl.apiserver.admission.taint_nodes_by_condition import NOT_READY
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.storage import Operation

UNREACHABLE = "node.kubernetes.io/unreachable"
TOLERATION = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}


class DefaultTolerationSeconds(Admission):
    """Adds tolerations for the taints of nodes that are not ready or not reachable."""

    resources = ("pods",)

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is not None and not write.target.subresource:
            spec = write.value["spec"]
            given = spec.get("tolerations", [])
            evictions = [each.get("key", "") for each in given if each.get("effect") in (None, "", "NoExecute")]
            added = [key for key in (NOT_READY, UNREACHABLE) if not {"", key} & {*evictions}]
            if added:
                spec["tolerations"] = [*given, *[{"key": key} | TOLERATION for key in added]]
        return
        yield
