"""The hazards of the scripts that `conform --scripts` runs as plans, with the causes that only they need."""

from kubeproof.conformance.conform.known_flaws.bugs.requeueing import anti_affinity_overlooks_nodes, repelling_pod_leaves
from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.hazards.caches import (
    allows,
    find_caches,
    is_withheld,
    list_lacking,
    list_read_kinds,
)
from kubeproof.conformance.conform.known_flaws.hazards.conditions import declare
from kubeproof.conformance.conform.known_flaws.hazards.shipped import HAZARDS_BY_PLAN
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.run.results.findings import apply_excuses
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    list_claim_names,
    matches_node_terms,
    name,
    namespace,
    node_of,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.rules.placement import fits_node
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS, VOLUMES, get_bound_volume, get_claim_uid

UNBOUND = "pods_that_fit_are_bound"


def _follows_former_account(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether an account with the name in a token has just been removed (tokens_controller.go, syncServiceAccount)."""
    token = get_wrong(finding)
    account = Key("serviceaccounts", namespace(token), at(token, "metadata", "annotations", "kubernetes.io/service-account.name"))
    return any(write.key == account and write.new is None for write in scene.list_unobserved(get_witness(finding).position))


def _is_known_bug(finding: KeyedFinding, scene: Scene) -> bool:
    bugs = anti_affinity_overlooks_nodes, repelling_pod_leaves
    return apply_excuses(finding, bugs, scene.release, scene).excuse is not None


def _is_right_for_stale_cache(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a rule allows the creation of an object without some writes that a fault has withheld."""
    position = get_witness(finding).position
    starts = dict.fromkeys(list_read_kinds(finding.property), scene.recorded[position].observed)
    return any(
        allows(finding.property, scene.history[position], state.build_objects())
        for state in find_caches(scene, starts, position)
        if state.lacking and all(is_withheld(scene, earlier, position) for earlier in list_lacking(state))
    )


def _waits_for_assumed_pod(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a pod fits no node together with the other pods whose bindings to that node wait for their volumes."""
    pod = get_wrong(finding)
    others = [other for other in scene.objects.list_unbound_pods() if uid(other) != uid(pod)]
    # A binding looks for its pod by name, so it keeps waiting if that is replaced.
    removed = [write.value for write in scene.history if write.kind == "pods" and not (write.new or node_of(write.old))]
    others += [other for other in removed if scene.objects.get("pods", name(other), namespace(other))]
    for node in scene.objects.all("nodes"):
        placed = [_place(other, node) for other in others if _is_assumed(other, node, scene.objects)]
        if fits_node(pod, node, scene.objects.include("pods", placed)):
            return False
    return True


def _place(pod: Object, node: Object) -> Object:
    """Return a pod on a node, under a name that no other has."""
    return pod | {"metadata": pod["metadata"] | {"name": uid(pod)}, "spec": pod["spec"] | {"nodeName": name(node)}}


def _is_assumed(pod: Object, node: Object, objects: Objects) -> bool:
    """Whether the scheduler has chosen a node, or a volume of that node, for an unbound claim of a pod."""
    volumes = [
        volume for volume in objects.all(VOLUMES) if matches_node_terms(node, at(volume, "spec", "nodeAffinity", "required"))
    ]
    for claim in objects.all(CLAIMS, namespace(pod)):
        if name(claim) in list_claim_names(pod) and not get_bound_volume(claim):
            selected = at(claim, "metadata", "annotations", "volume.kubernetes.io/selected-node")
            if selected == name(node) or uid(claim) in map(get_claim_uid, volumes):
                return True
    return False


_POD_SHORT = [hazard for hazard in HAZARDS_BY_PLAN["statefulset-rescaling"] if hazard.id == "ordinals_are_complete"]
HAZARDS_BY_SCRIPT = {
    "accounts": declare(
        "tokens_stay",
        cause=_follows_former_account,
        when=["always"],
        effect="The removal of a service account also deletes a new token of its successor of the same name.",
    ),
    "assumed-pods": declare(
        UNBOUND,
        cause=_waits_for_assumed_pod,
        when=["always"],
        effect="A pod holds capacity while its binding waits for a volume, even after a namesake has replaced it.",
    ),
    "churn": declare(
        UNBOUND,
        cause=_is_known_bug,
        when=["always"],
        effect="A pod that the anti-affinity of another repels is not retried when that pod or its node is deleted.",
    ),
    "ordered-walk": _POD_SHORT,
    "stale-claim": _POD_SHORT,
    "stateful-set": declare(
        "ordinals_start_in_order",
        cause=_is_right_for_stale_cache,
        when=["stale-cache"],
        effect="A StatefulSet creates a pod whose predecessor is available only in its cache.",
    ),
    "unblocked-rivals": declare(
        UNBOUND,
        cause=_waits_for_assumed_pod,
        when=["always"],
        effect="A terminating pod holds capacity while its binding waits for a volume.",
    ),
}
