"""NodeDeclaredFeatures: some pods need features that a node says it has (kube-scheduler, plugins/nodedeclaredfeatures)."""

from kubeproof.impl.release import Behaviour
from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    Plugin,
    PodInfo,
    Status,
    remembered,
    unresolvable,
)
from kubeproof.impl.scheduler.framework.infos import Object

REJECTION = unresolvable("node(s) didn't match Pod's required features")


class NodeDeclaredFeatures(Plugin):
    """Features are in `status.declaredFeatures`."""

    name = "NodeDeclaredFeatures"

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        return change.resource == "nodes" and change.new is not None and required_features(pod) <= _declared(change.new.status)

    def pre_filter(self, state: CycleState) -> Status | None:
        if not state.profile.release.has(Behaviour.DECLARED_FEATURES_REQUIRED):
            return SKIP
        return None if required_features(state.pod) else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        return None if required_features(state.pod) <= _declared(node.node.status) else REJECTION


@remembered
def required_features(pod: PodInfo) -> frozenset[str]:
    """The features that the fields of a pod need (component-helpers, nodedeclaredfeatures)."""
    containers = [*(pod.spec.get("containers") or ()), *(pod.spec.get("initContainers") or ())]
    actions = [rule.get("action") for container in containers for rule in container.get("restartPolicyRules") or ()]
    needed = {
        "RestartAllContainersOnContainerExits": "RestartAllContainers" in actions,
        "UserNamespacesHostNetworkSupport": pod.spec.get("hostNetwork") and pod.spec.get("hostUsers") is False,
    }
    return frozenset([name for name, is_needed in needed.items() if is_needed])


def _declared(status: Object) -> frozenset[str]:
    return frozenset(status.get("declaredFeatures") or ())
