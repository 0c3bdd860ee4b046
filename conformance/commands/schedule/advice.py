"""Says what to change so that a filter of the scheduler no longer rejects a pod."""

from collections.abc import Iterable, Mapping, Sequence

from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.placement import NodeRejection
from kubeproof.impl.scheduler.plugins import inter_pod_affinity, node_resources_fit, volume_restrictions

CLAIMS = "give the pod PersistentVolumeClaims that exist and that a node can mount (`kubectl describe pvc` shows their state)"
BY_PLUGIN = {
    "PodTopologySpread": "relax the pod's topologySpreadConstraints, or make a node usable in a domain with fewer of its pods",
    "VolumeZone": CLAIMS,
    "VolumeBinding": CLAIMS,
    "NodeVolumeLimits": "add a node that can attach the pod's volumes",
    "VolumeRestrictions": CLAIMS,
    "NodeResourcesFit": "lower the pod's requests, or add a node with room for them",
    "NodePorts": "give the pod another hostPort, or add a node",
    "NodeAffinity": "match the pod's nodeSelector and node affinity with the labels of a node",
    "TaintToleration": "let the pod tolerate the taints of a node",
    "NodeName": "remove the pod's nodeName",
    "NodeUnschedulable": "uncordon a node",
}
"""The last filter comes first, since a node that it rejects has passed all others. Those that are absent run later still."""
BY_REASON = {
    node_resources_fit.TOO_MANY_PODS: "add a node, or raise maxPods of a kubelet",
    inter_pod_affinity.NOT_NEAR.reasons[0]: "relax the pod's required podAffinity, or first start a pod that it selects",
    inter_pod_affinity.NOT_FAR.reasons[0]: "relax the pod's required podAntiAffinity, or add a node that it allows",
    inter_pod_affinity.REJECTED_BY_OTHERS.reasons[0]: (
        "relax the required podAntiAffinity of the pods that keep it away, or add a node that they allow"
    ),
    volume_restrictions.DISK_IN_USE.reasons[0]: "stop the pod that already uses the disk, or add a node",
    volume_restrictions.CLAIM_IN_USE.reasons[0]: (
        "stop the pod of the same namespace that already uses the claim, or give each pod its own claim"
    ),
}
"""These are kube-scheduler's messages, for the plugins that reject a node for several causes."""


def list_remedies(rejections: Iterable[NodeRejection], blamed: Mapping[str, Sequence[Place]]) -> dict[str, list[Place]]:
    """Return each remedy with its lines, the most promising first. Of a custom plugin only the name is known."""
    ranks = {plugin: rank for rank, plugin in enumerate(BY_PLUGIN, 1)}
    plugins = {reason: rejection.by for rejection in rejections if rejection.by for reason in rejection.reasons}
    remedies: dict[str, list[Place]] = {}
    for reason, plugin in sorted(plugins.items(), key=lambda pair: ranks.get(pair[1], 0)):
        general = BY_PLUGIN.get(plugin, f"change what the plugin {plugin} rejects")
        remedies.setdefault(BY_REASON.get(reason, general), []).extend(blamed.get(reason, ()))
    return remedies
