"""Decides which of the user's invariants each search checks, and which objects the search needs for them.

An invariant with a number in it is about the real size, so a workload that has one keeps its replicas. One that relates several
workloads is checked while one of them changes, and all others have their ready pods.

An invariant about several workloads is `UNKNOWN` if it also reads the nodes, ReplicaSets, PVCs or PDBs of the others, or more
of their status than phases, readiness and counts.

If an invariant is limited to some `events`, the search `rollout` stands for the event `rollout+crash`, and `eviction` for
`drain+crash`.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from msgspec.structs import replace

from kubeproof.conformance.manifests.model.events import includes_any, parse_event
from kubeproof.conformance.systems.kubernetes.failover_model.checks.conditions import find_untracked
from kubeproof.conformance.systems.kubernetes.failover_model.checks.observer import update_template
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import (
    CREATION,
    DEADLINE,
    DELETION,
    EVICTION,
    ROLLOUT,
    RUN,
    SCALING,
    Activity,
    Given,
)
from kubeproof.conformance.systems.kubernetes.failover_model.simplifications import (
    choose_fidelity,
    explain_generated_names,
    explain_undecidable,
)
from kubeproof.conformance.systems.kubernetes.invariants import ALWAYS, EVENTUALLY, Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads
from kubeproof.conformance.systems.kubernetes.invariants.static import evaluate
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import (
    JOBS,
    KINDS,
    UNMODELLED_IN_JOBS,
    UserWorkload,
    get_job_spec,
)
from kubeproof.impl.apiserver.label_selectors import OPERATORS
from kubeproof.impl.apiserver.selectors import Requirement
from kubeproof.impl.controllers.deployment_status import NO_DEADLINE

EVENTS: dict[str, str] = {ROLLOUT: "rollout", RUN: "rollout", DELETION: "drain", EVICTION: "drain", SCALING: "scale"}
"""The event of `kubeproof manifests` that is nearest to each activity, for the key `events` of an invariant."""
UNMODELLED = {"env", "envFrom", "command", "args", "annotations", "data", "binaryData", "managedFields"}
"""A search has these fields only if an invariant names them."""
SET_BY_CONTROLLERS = (
    *[f"{kind.lower()}s.metadata.{name}" for kind in KINDS for name in ("generation", "resourceVersion")],
    "deployments.metadata.annotations.deployment.kubernetes.io/revision",
    "daemonsets.metadata.annotations.deprecated.daemonset.template.generation",
    "controllerrevisions",
)
"""What changes in a search, although it is neither a status nor a pod."""
JOB_POLICIES = ("podFailurePolicy", "successPolicy", "backoffLimitPerIndex")
"""They also decide whether and when a Job replaces or deletes its pods."""
READY_COUNTS = {"readyReplicas", "numberReady"}
AVAILABLE_COUNTS = {"availableReplicas", "unavailableReplicas", "numberAvailable", "numberUnavailable"}


def is_changed_by_search(invariant: Invariant, owners: Sequence[UserWorkload], *, has_scalings: bool) -> bool:
    """Whether a search can make an invariant false through what is written, such as an image. Raises InvalidInput.

    `static.assess` decides all others that read no status, pod or node, and so they do not make a search larger.
    """
    observed = [owner for owner in owners if invariant.may_observe(owner.value)]
    if not observed:
        return False
    reads = find_reads(invariant)
    sizes = ("*.spec.replicas", "jobs.spec.parallelism") if has_scalings else ()
    if any(map(reads.includes, (*SET_BY_CONTROLLERS, *sizes))):
        return True
    if not reads.includes("*.spec.template") or any(map(reads.includes, ("*.status", "pods", "nodes", "replicasets"))):
        return False
    written = [*observed[0].cluster.objects]
    if evaluate(invariant, written):
        return False
    for owner in observed:
        if ROLLOUT in owner.list_activities():
            spec = owner.value["spec"]
            updated = owner.value | {"spec": spec | {"template": update_template(spec["template"])}}
            if evaluate(invariant, [updated if value is owner.value else value for value in written]):
                return True
    return False


def applies(invariant: Invariant, owner: UserWorkload, activity: Activity, *, loses_nodes: bool, is_requested: bool) -> bool:
    """Whether a search checks an invariant. As in `manifests`, a scaling does so only on request.

    Most invariants are false until the pods run. So a creation checks one only if it `is_requested`: the user has named
    both for this check, and not in the configuration.
    """
    if not invariant.may_observe(owner.value):
        return False
    if is_requested:
        return True
    if activity == CREATION:
        return False
    if not invariant.events:
        return activity != SCALING
    event = f"{EVENTS[activity]}+failover{'+node_loss' if loses_nodes else ''}"
    return includes_any(parse_event(event), invariant.events)


def explain_unsearchable(invariant: Invariant, owners: Sequence[UserWorkload]) -> str:
    """Return why no search can check an invariant, or nothing."""
    if reason := explain_undecidable(invariant):
        return reason
    observed = [owner for owner in owners if invariant.may_observe(owner.value)]
    if invariant.is_per_workload or len(observed) < 2:
        return ""
    kinds = {kind.name for kind in (*invariant.kinds, *invariant.subjects)}
    words = list_words(invariant.program.tree)
    has_other_kinds = kinds & {"ReplicaSet", "ControllerRevision", "PersistentVolumeClaim", "PodDisruptionBudget"}
    has_other_fields = words & {"nodeName", "ownerReferences", "generation"} or find_untracked(invariant)
    if has_other_kinds or has_other_fields or choose_fidelity([invariant]).has_pod_details:
        return f"it relates the details of {len(observed)} workloads, which are searched one at a time: narrow it by labels"
    return ""


def explain_unmodelled(invariant: Invariant, owner: UserWorkload) -> str:
    """Return what the model of a workload lacks on which an invariant depends, or nothing."""
    fidelity = choose_fidelity([invariant])
    spec = get_job_spec(owner.value)
    if spec.get("minReadySeconds") and fidelity.keeps_any(READY_COUNTS) and fidelity.keeps_any(AVAILABLE_COUNTS):
        return f"it tells ready pods from available ones, and the search lacks the minReadySeconds of {owner.ref}"
    pod = spec["template"]["spec"]
    has_stages = len(pod["containers"]) > 1 or pod.get("initContainers") or pod.get("readinessGates")
    if fidelity.has_pod_details and has_stages:
        return f"it reads the details of a pod's status, and in the search all containers of {owner.ref} start as one"
    if fidelity.list_kept("poddisruptionbudgets.status") and owner.budgets and not owner.allowed_evictions:
        return f"it reads the status of a budget, and that of {owner.ref} is searched only if it allows some evictions, not all"
    if owner.slack_s and "jobs.status.startTime" in fidelity.fields:
        return f"it reads the start of a Job, from which the search does not count the deadline of {owner.ref}"
    for setting, field in _list_ignored_settings(owner):
        if find_reads(invariant).includes(field):
            return f"it reads {field}, and the search ignores the setting {setting} of {owner.ref}, which changes that"
    return explain_generated_names(invariant, owner.ref.kind, owner.ref.name)


def _list_ignored_settings(owner: UserWorkload) -> Iterator[tuple[str, str]]:
    """Yield the settings of a workload that its model lacks, each with a field that it decides."""
    spec = get_job_spec(owner.value)
    if spec.get("paused"):
        for field in ("deployments.status", "replicasets", "pods"):
            yield "paused", field
    if spec.get("progressDeadlineSeconds") == NO_DEADLINE:
        yield "progressDeadlineSeconds", "deployments.status.conditions"
    if spec.get("revisionHistoryLimit") == 0:  # A search has one rollout, so any other limit keeps all revisions.
        yield "revisionHistoryLimit", "replicasets" if owner.ref.kind == "Deployment" else "controllerrevisions"
    if fields.at(spec, "ordinals", "start"):
        for field in ("pods.metadata.name", "pods.spec.hostname", "pods.metadata.labels.apps.kubernetes.io/pod-index"):
            yield "ordinals", field
    for setting in UNMODELLED_IN_JOBS:
        if setting in spec and not (setting == DEADLINE and owner.slack_s):
            yield setting, "jobs.metadata.deletionTimestamp" if setting == "ttlSecondsAfterFinished" else "jobs.status"
    for setting in JOB_POLICIES:
        if setting in spec:
            yield setting, "pods"


def add_observed(given: Given, invariants: Sequence[Invariant], owner: UserWorkload, replicas: int) -> Given:
    """Return a shrunk workload with what only invariants need: its budget, its strategy, and all the work of its Job."""
    if owner.ref.kind == "Deployment":  # Even without a rollout, the strategy decides the condition Available.
        given = replace(given, spec=owner.shrink(ROLLOUT, replicas, None)[0].spec | given.spec)
    if choose_fidelity(invariants).list_kept("poddisruptionbudgets.status") and owner.allowed_evictions and not given.budget:
        given = replace(given, budget=owner.shrink(EVICTION, replicas, None)[0].budget)
    if owner.ref.kind in JOBS and replicas == owner.replicas:
        spec = get_job_spec(owner.value)
        given = replace(given, job=given.job | {name: spec[name] for name in ("completions", "backoffLimit") if name in spec})
    return given


def list_read_labels(invariants: Sequence[Invariant]) -> set[str]:
    """Return the labels of nodes that invariants may read. It is empty if they do not tell nodes apart."""
    keys: set[str] = set()
    for invariant in invariants:
        words = list_words(invariant.program.tree)
        if "nodeName" in words or any(kind.name == "Node" for kind in (*invariant.kinds, *invariant.subjects)):
            keys |= {fields.HOSTNAME, *words}
    return keys


def collect_originals(
    invariants: Sequence[Invariant], owner: UserWorkload, owners: Sequence[UserWorkload], nodes: int
) -> list[Json]:
    """Return a workload, and then the other objects that invariants read, apart from so many `nodes` that the model has.

    If they read the spec of pods, one of the objects is a pod of the workload after admission.
    """
    kinds = {kind.name for invariant in invariants for kind in (*invariant.kinds, *invariant.subjects)}
    related = [invariant for invariant in invariants if not invariant.is_per_workload]
    originals = [owner.value, *owner.budgets]
    for other in owners:
        if other is not owner and any(invariant.may_observe(other.value) for invariant in related):
            originals.append(other.value | {"status": {"desiredNumberScheduled": other.replicas}})
    if any(_reads_spec_of_pods(invariant) for invariant in invariants):
        originals.append({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "pod"}, "spec": owner.pod["spec"]})
    modelled = owner.placement.nodes[:nodes]
    for value in owner.cluster.objects:
        if value["kind"] == "Node" and "Node" in kinds and value not in modelled:
            originals.append(value | {"metadata": value["metadata"] | {"name": f"other-{len(originals)}"}})
        elif value["kind"] in kinds - {*KINDS, "Node", "Pod", "ControllerRevision"} and value not in originals:
            originals.append(value)
    words = {word for invariant in invariants for word in list_words(invariant.program.tree)}
    concealer = Concealer(lambda field: field[0] in words, known=collect_values(originals), shows_annotations=True)
    return [concealer.conceal(_omit(value, UNMODELLED - words)) for value in originals]


def _reads_spec_of_pods(invariant: Invariant) -> bool:
    reads = find_reads(invariant)
    names_field = any(path.startswith("pods.spec.") and path != "pods.spec.nodeName" for path in reads.named)
    return names_field or reads.includes("pods.spec.containers")


def _omit(value: Any, names: set[str]) -> Any:
    if isinstance(value, dict):
        kept = {name: child for name, child in value.items() if name not in names or isinstance(child, str)}
        return {name: _omit(child, names) for name, child in kept.items()}
    return [_omit(child, names) for child in value] if isinstance(value, list) else value


def write_table(invariants: Sequence[Invariant]) -> dict[str, Any]:
    """Return invariants in the form of the configuration, without the keys that have chosen their searches."""
    tables = {}
    for invariant in invariants:
        table: dict[str, Any] = {EVENTUALLY if invariant.is_eventual else ALWAYS: invariant.expression}
        table |= {"resources": [*invariant.resources], "namespaces": [*invariant.namespaces], "message": invariant.message}
        if invariant.selector:
            table["objectSelector"] = {"matchExpressions": [*map(_write_requirement, invariant.selector.requirements)]}
        tables[invariant.name] = {key: value for key, value in table.items() if value}
    return tables


def _write_requirement(requirement: Requirement) -> Json:
    operator = next(name for name, symbol in OPERATORS.items() if symbol == requirement.operator)
    return {"key": requirement.key, "operator": operator, "values": [*requirement.values]}
