"""Finds the simplifications that keep an invariant from being decided, because no search has the real values of what it reads.

Some apply before a search: the invariant is then not evaluated, since an invented value could make it fail as well as hold.
Others only omit states, so that a violation is real, and they matter only if none is found.
"""

from collections.abc import Collection, Iterator

from kubeproof.conformance.manifests import simplifications as declared
from kubeproof.conformance.manifests.model.cluster.workloads import Workload, get_pod_template
from kubeproof.conformance.manifests.model.detail import runs_with_event
from kubeproof.conformance.manifests.model.world.world import Scope
from kubeproof.conformance.manifests.search.generated_names import find_spelt_name
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words, name_operation
from kubeproof.conformance.systems.kubernetes.invariants.listings import UNSORTED, ignores_unready_pods, lists_pods, reads_order
from kubeproof.conformance.systems.kubernetes.invariants.reads import ANY_RESOURCE, ANY_TYPE, find_reads
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.cel.syntax import Node

ADDED_LABELS = ("pod-template-hash", "controller-revision-hash", "pod-template-generation", "/pod-name", "/pod-index")
"""The endings of the labels that controllers add. They differ between pods as real ones do."""


def find_blind_spot(scope: Scope, invariant: Invariant) -> Gap | None:
    """Return the gap for an invariant that reads a field which may be wrong in every state."""
    reads = find_reads(invariant)
    if invented := [*filter(reads.includes_value, declared.INVENTED_VALUES.fields)]:
        return _make_gap(invariant, declared.INVENTED_VALUES, invented[0])
    if invented := [*filter(reads.list_text_operations, declared.INVENTED_NAMES.fields)]:
        return _make_gap(invariant, declared.INVENTED_NAMES, invented[0], fix="compare the field with that of another object")
    if generated := find_spelt_name(scope, invariant):
        return _make_gap(invariant, declared.GENERATED_NAMES, generated, fix="select the objects by a label")
    for simplification in _list_applicable(scope):
        if fields := simplification.list_read_fields(invariant):
            return _make_gap(invariant, simplification, fields[0])
    return None


def find_omission(scope: Scope, invariant: Invariant, met: Collection[Simplification]) -> Gap | None:
    """Return the gap for an invariant that a search has not refuted, if that has omitted states in which it may fail."""
    workloads = scope.group.workloads
    omissions = [declared.REJECTIONS] if declared.REJECTIONS in met else []
    if lists_pods(invariant):
        omissions += [each for each in (declared.TERMINATING_PODS, declared.REFUSED_PODS) if each in met]
    if not invariant.is_eventual and len(scope.stages) > 1:
        has_several = any(len(spec["containers"]) > 1 or spec.get("initContainers") for spec in map(_get_spec, workloads))
        if has_several and not ignores_unready_pods(invariant):  # All containers of a ready pod run and are ready.
            omissions.append(declared.CONTAINERS)
        if any(_observes_gates(invariant, workload) for workload in workloads):
            omissions.append(declared.READINESS_GATES)
        hooks = [each for each in workloads if each.ref.kind in ("Job", "CronJob") and not runs_with_event(each)]
        if hooks:
            omissions.append(declared.HOOK_STATUSES)
        if find_reads(invariant).includes("pods.status") and any(invariant.may_match_pods(hook.versions[-1]) for hook in hooks):
            omissions.append(declared.HOOK_SUCCESS)
    for simplification in omissions:
        if fields := simplification.list_read_fields(invariant):
            fix = "read this field only of pods whose condition Ready is True" if simplification == declared.CONTAINERS else ""
            return _make_gap(invariant, simplification, fields[0], fix=fix)
    for resource in UNSORTED:
        if reads_order(invariant, resource):
            fix = "use all(), exists() or filter() instead of a position in the list"
            return _make_gap(invariant, declared.LIST_ORDER, f"the order of {resource}", fix=fix)
    for field in list_unchanged_fields(scope, invariant):
        if any(_compares(node, field.rpartition(".")[2]) for node in invariant.program.tree.walk()):
            return _make_gap(invariant, declared.UNCHANGED_TEMPLATE, field, fix="give the deployed version with --from")
    return None


def list_unchanged_fields(scope: Scope, invariant: Invariant) -> list[str]:
    """Return the fields of pods that an invariant reads, and that only a real rollout of the event may change."""
    versions = [version for stage in scope.stages for version in stage.versions]
    rolled = [workload for workload in scope.group.workloads if any(map(workload.is_invented, versions))]
    if not rolled:
        return []
    fields = declared.UNCHANGED_TEMPLATE.list_read_fields(invariant)
    # No rollout can change the labels that a workload selects.
    fixed = [key for workload in rolled for key in workload.versions[-1]["spec"]["selector"].get("matchLabels") or ()]
    labels = "pods.metadata.labels"
    keys = [path.removeprefix(f"{labels}.") for path in find_reads(invariant).whole if path.startswith(labels)]
    if all(key in fixed or key.endswith(ADDED_LABELS) for key in keys):
        return [field for field in fields if field != labels]
    return fields


def _list_applicable(scope: Scope) -> Iterator[Simplification]:
    yield declared.UNWRITTEN_FIELDS
    yield declared.UNSEEN_KINDS
    stages = scope.stages
    is_scaled = any("scale" in stage.events for stage in stages)
    for workload in scope.group.workloads:
        specs = [version["spec"] for version in workload.versions]
        if workload.ref.kind == "Deployment" and specs[-1]["revisionHistoryLimit"] < workload.count_changes(stages):
            yield declared.HISTORY
        is_resized = (is_scaled and workload.limits) or specs[0].get("replicas") != specs[-1].get("replicas")
        if is_resized and specs[-1].get("volumeClaimTemplates"):
            yield declared.EARLY_CLAIMS


def _observes_gates(invariant: Invariant, workload: Workload) -> bool:
    """Whether an invariant can tell a pod that waits for a readiness gate from one that waits for its containers."""
    gates = workload.list_readiness_gates()
    if not (gates and lists_pods(invariant)):
        return False
    reads = find_reads(invariant)
    revealing = {ANY_TYPE, "ContainersReady", *gates}
    if reads.includes("pods.status.conditions.reason"):
        revealing.add("Ready")
    return bool(revealing & reads.list_condition_types("pods")) or reads.includes("pods.status.containerStatuses.ready")


def _get_spec(workload: Workload) -> Json:
    spec: Json = get_pod_template(workload.versions[-1])["spec"]
    return spec


def _compares(node: Node, name: str) -> bool:
    """Whether an operation compares the values of a field in several objects, and not just each with a constant."""
    operation = name_operation(node)
    if operation == "distinct":
        return name in list_words(node)
    return operation in ("_==_", "_!=_") and all(name in list_words(part) for part in node.parts)


def _name_read(invariant: Invariant, field: str) -> str:
    """Name a field, or the value around it if the invariant reads that as a whole, as `size(object.status)` does."""
    for path in sorted(find_reads(invariant).whole):
        if field.replace(ANY_RESOURCE, path.partition(".")[0]).startswith(f"{path}."):
            return f"all fields of {path}"
    return field.removeprefix(f"{ANY_RESOURCE}.")


def _make_gap(invariant: Invariant, simplification: Simplification, field: str, fix: str = "") -> Gap:
    read = _name_read(invariant, field)
    sentence = f"the search cannot decide the invariant {invariant.name}, because it reads {read}"
    fix = fix or f"write it so that it does not read {read}"
    reason = f"{sentence}. {simplification.description} To check the invariant, {fix}"
    return Gap(GapKind.UNREAD, reason, (invariant.name,), doubts=(Doubt(sentence, (simplification.description,), (fix,)),))
