"""Where the scheduler can put the pods of a user's workload, beyond what the objects of a state tell it."""

from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import PODS_PER_NODE_MAX
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.node_taints import UNREACHABLE

SMALL_CPU = f"{1000 // PODS_PER_NODE_MAX}m"
NO_SCHEDULE = {"key": UNREACHABLE, "effect": "NoSchedule"}


def is_always_admitted(pod: Object) -> bool:
    """Whether a kubelet runs a pod whatever else it runs. No search has enough small pods to fill a node."""
    container = pod["spec"]["containers"][0]
    return container["resources"]["requests"]["cpu"] == SMALL_CPU and "ports" not in container


def fits_anywhere(pod: Object) -> bool:
    """Whether no other pod keeps this one off a node. Pods that the model lacks can then make any feasible node the best."""
    return is_always_admitted(pod) and "affinity" not in pod["spec"] and "topologySpreadConstraints" not in pod["spec"]


def add_no_schedule(node: Object) -> Object:
    """Return a node with the taint NoSchedule while it is not ready (doNoScheduleTaintingPass).

    That taint follows the condition immediately, whereas NoExecute waits for a periodic pass. So a lost node gets it first, and
    one that returns loses it first. It is not stored, since the condition implies it.
    """
    if fields.has(node, "Ready"):
        return node
    taints = [*fields.items(node, "spec", "taints"), NO_SCHEDULE]
    return node | {"spec": node["spec"] | {"taints": taints}}
