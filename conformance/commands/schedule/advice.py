"""Says what to change so that a filter of the scheduler no longer rejects a pod."""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.run.details.placement import NodeRejection
from kubeproof.impl.scheduler.plugins import inter_pod_affinity, node_resources_fit, volume_restrictions

CLAIMS = "give the pod PersistentVolumeClaims that exist and that a node can mount (`kubectl describe pvc` shows their state)"
BY_PLUGIN = {
    "NodeResourcesFit": "lower the pod's requests, or add a node with room for them",
    "NodeAffinity": "match the pod's nodeSelector and node affinity with the labels of a node",
    "NodeName": "remove the pod's nodeName",
    "NodePorts": "give the pod another hostPort, or add a node",
    "NodeUnschedulable": "uncordon a node",
    "NodeVolumeLimits": "add a node that can attach the pod's volumes",
    "PodTopologySpread": "relax the pod's topologySpreadConstraints, or make a node usable in a domain with fewer of its pods",
    "TaintToleration": "let the pod tolerate the taints of a node",
    "VolumeBinding": CLAIMS,
    "VolumeRestrictions": CLAIMS,
    "VolumeZone": CLAIMS,
}
BY_REASON = {
    node_resources_fit.TOO_MANY_PODS: "add a node, or raise maxPods of a kubelet",
    inter_pod_affinity.NOT_NEAR.reasons[0]: "relax the pod's required podAffinity, or first start a pod that it selects",
    inter_pod_affinity.NOT_FAR.reasons[0]: "relax the pod's required podAntiAffinity, or add a node that it allows",
    inter_pod_affinity.REJECTED_BY_OTHERS.reasons[0]: (
        "relax the required podAntiAffinity of the pods that keep it away, or add a node that they allow"
    ),
    volume_restrictions.DISK_IN_USE.reasons[0]: "stop the other pod that uses its disk, or add a node",
    volume_restrictions.CLAIM_IN_USE.reasons[0]: "stop the other pod that uses its claim, or give it a claim of its own",
}
"""These are kube-scheduler's messages, for the plugins that reject a node for several causes."""


def list_remedies(rejections: Iterable[NodeRejection]) -> list[str]:
    """Return a remedy for each distinct reason. Of a custom plugin only the name is known."""
    remedies = []
    for rejection in rejections:
        if rejection.by:
            general = BY_PLUGIN.get(rejection.by, f"change what the plugin {rejection.by} rejects")
            remedies += [BY_REASON.get(reason, general) for reason in rejection.reasons]
    return [*dict.fromkeys(remedies)]
