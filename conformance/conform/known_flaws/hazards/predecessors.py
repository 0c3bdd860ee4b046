"""The causes of hazards in which a write was right for an earlier object of the same name, or for an earlier setting."""

from math import inf

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.hazards.caches import is_withheld
from kubeproof.conformance.conform.known_flaws.queries import get_witness
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name, namespace, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS
from kubeproof.conformance.systems.kubernetes.rules.nodes import compute_toleration_s
from kubeproof.conformance.systems.kubernetes.rules.placement import suits_pod

SERVICE_NAME = "kubernetes.io/service-name"


def evicts_for_predecessor(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a pod is deleted by a replica that may still have cached an earlier pod of its name, which a taint evicts."""
    witness = get_witness(finding)
    if witness.write is None or not scene.history[witness.position].deletes:
        return False
    pod, objects = scene.history[witness.position].value, scene.get_state(witness.position)
    return any(
        uid(cached) != uid(pod) and compute_toleration_s(cached, objects.get("nodes", node_of(cached), "")) < inf
        for cached in _list_outdated(scene, witness.position, "pods", name(pod), namespace(pod))
    )


def binds_to_former_node(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a pod is bound by a replica that may still have cached a node of that name which suits it."""
    witness = get_witness(finding)
    if witness.write is None or scene.history[witness.position].change != BINDS:
        return False
    pod = scene.history[witness.position].value
    return any(suits_pod(cached, pod) for cached in _list_outdated(scene, witness.position, "nodes", node_of(pod), ""))


def publishes_by_former_setting(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a slice is written by a replica that may still have cached its Service with `publishNotReadyAddresses`."""
    witness = get_witness(finding)
    if witness.write is None:
        return False
    written = scene.history[witness.position].value
    service = at(written, "metadata", "labels", SERVICE_NAME) or ""
    outdated = _list_outdated(scene, witness.position, "services", service, namespace(written))
    return any(at(cached, "spec", "publishNotReadyAddresses") for cached in outdated)


def _list_outdated(scene: Scene, position: int, kind: str, wanted: str, space: str) -> list[Object]:
    """Return the earlier versions of the objects of a name that the sender of the write at a position may have cached."""
    return [
        write.old
        for earlier, write in enumerate(scene.history[:position])
        if write.old
        and (write.kind, name(write.old), namespace(write.old)) == (kind, wanted, space)
        and is_withheld(scene, earlier, position)
    ]
