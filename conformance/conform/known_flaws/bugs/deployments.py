"""The known bugs of the Deployment controller."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses, until
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong, list_withheld
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, controller, has_ended, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.impl.release import Behaviour


@excuses(
    "rollouts_complete",
    releases=until(Behaviour.TERMINATING_REPLICAS),
    see="generated-plans.md#a-failed-pod-stalls-a-recreate-rollout",
)
def ended_pod_stalls_recreation(finding: KeyedFinding, scene: Scene) -> bool:
    """A Deployment with the strategy Recreate waits for its progress deadline if an old pod has ended (kubernetes#128798)."""
    deployment = get_wrong(finding)
    pods = _list_pods(deployment, scene.objects)
    return finding.code == "pods" and _recreates(deployment) and bool(pods) and all(map(has_ended, pods))


@excuses(
    "rollouts_complete",
    releases=until(Behaviour.TERMINATING_REPLICAS),
    see="generated-plans.md#a-failed-list-stalls-a-recreate-rollout",
)
def failed_list_stalls_recreation(finding: KeyedFinding, scene: Scene) -> bool:
    """A Deployment with the strategy Recreate stays without pods if a list of ReplicaSets fails when its last pod is removed."""
    deployment = get_wrong(finding)
    positions = range(scene.start, len(scene.history) + 1)
    with_pods = [position for position in positions if _list_pods(deployment, scene.get_state(position))]
    if finding.code != "pods" or not _recreates(deployment) or not with_pods:
        return False
    listed = Key("replicasets.apps", namespace(deployment), "")
    return any(error.verb == "list" and error.key == listed and error.position > with_pods[-1] for error in scene.errors)


@excuses(
    "rollouts_complete",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-recreate-deployment-with-two-active-replicasets-is-stuck",
)
def recreation_ignores_scaling(finding: KeyedFinding, scene: Scene) -> bool:
    """A Deployment with the strategy Recreate is stuck if it is scaled while two ReplicaSets have pods (kubernetes#125568)."""
    deployment = get_wrong(finding)
    return finding.code == "pods" and _recreates(deployment) and len(_list_sizes_to_scale(deployment, scene)) > 1


@excuses(
    "rollouts_complete",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-deployment-is-stuck-if-its-replicaset-already-has-the-new-size",
)
def scaling_without_effect_never_ends(finding: KeyedFinding, scene: Scene) -> bool:
    """A Deployment starts no rollout once it is scaled to the size that its only active ReplicaSet already has."""
    deployment = get_wrong(finding)
    return finding.code == "pods" and _list_sizes_to_scale(deployment, scene) == [get_spec_replicas(deployment)]


@excuses(
    *("surge", "surge_is_kept", "availability", "rolling_update", "recreated_after_the_end"),
    releases=ALL_RELEASES,
    see="generated-plans.md#a-deployment-overlooks-its-own-replicaset",
)
def own_replica_set_is_unobserved(finding: KeyedFinding, scene: Scene) -> bool:
    """A Deployment that has not observed the last write of one ReplicaSet resizes another, despite its strategy."""
    position = get_witness(finding).position
    resizing = scene.recorded[position]
    for write in list_withheld(scene, position):
        is_sibling = write.key != resizing.key and controller(write.new) == controller(resizing.new)
        if write.replica and is_sibling and get_spec_replicas(write.old) != get_spec_replicas(write.new):
            return True
    return False


def _list_pods(deployment: Object, objects: Objects) -> list[Object]:
    replica_sets = objects.list_controlled("replicasets", uid(deployment))
    return [pod for replica_set in replica_sets for pod in objects.list_controlled("pods", uid(replica_set))]


def _recreates(deployment: Object) -> bool:
    return bool(at(deployment, "spec", "strategy", "type") == "Recreate")


def _list_sizes_to_scale(deployment: Object, scene: Scene) -> list[int]:
    """Return the sizes of the active ReplicaSets of a Deployment, if its sync only scales (isScalingEvent)."""
    active = [*filter(get_spec_replicas, scene.objects.list_controlled("replicasets", uid(deployment)))]
    desired = {at(value, "metadata", "annotations", "deployment.kubernetes.io/desired-replicas") for value in active}
    if desired <= {None, str(get_spec_replicas(deployment))}:
        return []
    return [*map(get_spec_replicas, active)]
