"""The known bugs of the DaemonSet controller."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.known_flaws.queries import get_witness
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import at, controller, labels, name, uid
from kubeproof.conformance.systems.kubernetes.rules.identities import get_target_node


@excuses("daemons_are_replaced", releases=ALL_RELEASES, see="generated-plans.md#a-daemonset-takes-adopted-pods-for-updated")
def adopted_daemon_counts_as_updated(finding: KeyedFinding, scene: Scene) -> bool:
    """A DaemonSet does not update an adopted pod whose template has had the same generation as its own."""
    if finding.code != "old-revision":
        return False
    daemon_set, *outdated = get_witness(finding).values
    generation = at(daemon_set, "metadata", "annotations", "deprecated.daemonset.template.generation") or "1"
    adopted = {uid(write.old) for write in scene.history if write.old and not controller(write.old)}
    return all(uid(pod) in adopted and labels(pod).get("pod-template-generation") == generation for pod in outdated)


@excuses(
    "daemons_are_where_they_belong",
    releases=ALL_RELEASES,
    see="generated-plans.md#a-daemonset-keeps-a-pending-pod-for-a-deleted-node",
)
def deleted_node_starts_no_sync(finding: KeyedFinding, scene: Scene) -> bool:
    """A DaemonSet keeps an unscheduled pod for a node that is deleted, until something else starts a sync."""
    if finding.code != "misplaced":
        return False
    daemon_set, *misplaced = get_witness(finding).values
    # Any change of the DaemonSet or of its pods starts a sync, which deletes the pod once the cache lacks the node.
    writes = zip(scene.recorded, scene.history, strict=True)
    steps = [write.step for write, change in writes if uid(daemon_set) in (uid(change.value), controller(change.value))]
    last_sync = max(steps, default=0)
    holds = [fault for fault in scene.faults if (fault.kind, fault.resource) == ("hold", "nodes")]
    since = min([last_sync, *(hold.step for hold in holds if hold.step <= last_sync < hold.step + hold.span)])
    deleted = {
        write.key.name for write in scene.recorded if write.key.resource == "nodes" and not write.new and write.step >= since
    }
    return {*map(get_target_node, misplaced)} <= deleted.difference(map(name, scene.objects.all("nodes")))
