"""The known bugs of the ResourceClaim controller."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses, until
from kubeproof.conformance.conform.known_flaws.queries import get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import has_ended, items, name, namespace, uid
from kubeproof.impl.release import Older


@excuses("converges", releases=ALL_RELEASES, see="generated-plans.md#a-shared-claim-is-reserved-and-released-without-end")
def ended_pod_is_reserved_again(finding: KeyedFinding, scene: Scene) -> bool:
    """A ResourceClaim that is still in use is reserved for an ended pod and released again, without end (kubernetes#141274)."""
    ended = {uid(pod) for pod in scene.objects.all("pods") if has_ended(pod)}
    # The last two writes are one turn of the loop.
    for write in [write for write in scene.recorded if write.replica and write.key == finding.objects[0]][-2:]:
        before, after = ({user["uid"] for user in items(claim, "status", "reservedFor")} for claim in (write.old, write.new))
        if before and ended & (after - before):
            return True
    return False


@excuses(
    "pods_get_their_device_claims",
    releases=until(Older.TEMPLATES_UNWATCHED),
    see="generated-plans.md#a-pod-waits-for-its-backoff-when-its-template-is-created",
)
def new_template_starts_no_sync(finding: KeyedFinding, scene: Scene) -> bool:
    """A pod that is older than its ResourceClaimTemplate gets its claim only after a backoff, of up to 1,000 s."""
    pod = get_wrong(finding)
    wanted = {(namespace(pod), entry.get("resourceClaimTemplateName")) for entry in items(pod, "spec", "resourceClaims")}
    for position, write in enumerate(scene.history[scene.start :], scene.start):
        is_wanted = write.kind == "resourceclaimtemplates" and (namespace(write.value), name(write.value)) in wanted
        if is_wanted and write.creates and scene.get_state(position).get_by_uid("pods", uid(pod)):
            return True
    return False
