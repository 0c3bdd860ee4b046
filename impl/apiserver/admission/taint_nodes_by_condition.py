"""New nodes get no pods until a controller has seen that they are ready (plugin TaintNodesByCondition)."""

from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.storage import Operation

NOT_READY = "node.kubernetes.io/not-ready"


class TaintNodesByCondition(Admission):
    """Taints a new node, whatever its status says."""

    resources = ("nodes",)

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is not None and write.old is None and not write.target.subresource:
            spec = write.value["spec"]
            taints = spec.get("taints", [])
            if all((taint.get("key"), taint.get("effect")) != (NOT_READY, "NoSchedule") for taint in taints):
                spec["taints"] = [*taints, {"key": NOT_READY, "effect": "NoSchedule"}]
        return
        yield
