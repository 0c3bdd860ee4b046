"""The known bugs of the disruption controller, which syncs a budget only when that changes, or a pod that it selects."""

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding, excuses
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong, is_right_without
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.record import RecordedWrite
from kubeproof.conformance.run.results.findings import ALL_RELEASES
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, labels, namespace, selects
from kubeproof.conformance.systems.kubernetes.rules.readiness import SCALABLE
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas


@excuses("budgets_show_the_allowance", "budgets_are_kept", releases=ALL_RELEASES, see="disruption-budget-stale.md")
def budget_keeps_relabelled_pod(finding: KeyedFinding, scene: Scene) -> bool:
    """A disruption budget still counts a pod whose new labels it does not select, and may allow an eviction too many."""
    budget = get_wrong(finding)
    writes = _list_writes_without_sync(finding, scene)
    relabellings = [index for index, write in enumerate(writes) if _covers(budget, write.old)]
    if finding.property == "budgets_are_kept":
        return bool(relabellings)
    return any(is_right_without(finding, scene, writes[index:]) for index in relabellings)


@excuses("budgets_show_the_allowance", releases=ALL_RELEASES, see="disruption-budget-stale.md")
def budget_overlooks_scaling(finding: KeyedFinding, scene: Scene) -> bool:
    """A disruption budget keeps its allowance when its workload is scaled, until one of its pods changes."""
    writes = _list_writes_without_sync(finding, scene)
    scalings = [write for write in writes if write.key.kind in SCALABLE]
    if all(get_spec_replicas(write.old) == get_spec_replicas(write.new) for write in scalings):
        return False
    return any(is_right_without(finding, scene, scalings[index:]) for index in range(len(scalings)))


def _list_writes_without_sync(finding: KeyedFinding, scene: Scene) -> list[RecordedWrite]:
    """Return the writes of pods and workloads before a finding that follow the last reason to sync its budget."""
    budget = get_wrong(finding)
    witness = get_witness(finding)
    writes: list[RecordedWrite] = []
    for write in scene.recorded[: witness.position]:
        if witness.write and write.verb == "evict" and write.key == witness.write.key:
            continue  # The wrong eviction marks its pod before it deletes it.
        has_new_spec = write.key == finding.objects[0] and at(write.old, "spec") != at(write.new, "spec")
        if has_new_spec or _covers(budget, write.new or write.old):
            writes = []
        elif write.key.kind in ("pods", *SCALABLE):
            writes.append(write)
    return writes


def _covers(budget: Object, value: Object | None) -> bool:
    if value is None or value["kind"] != "Pod" or namespace(value) != namespace(budget):
        return False
    return selects(at(budget, "spec", "selector"), labels(value))
