"""`Detail`: what the search of some invariants keeps, although the search of the built-in properties omits it.

Each stored field and each further step multiplies the states. So a search lifts a simplification (`simplifications.LIFTED`) only
for the fields that its invariants read. An invariant about `status.readyReplicas` gets that counter with its lag, but no
terminating pods, and one about phases gets those, but no counters. It also keeps what the controllers of its workloads act on,
such as the condition that a Job's `podFailurePolicy` names. Otherwise a verdict would depend on what else an invariant mentions.
"""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.simplifications import LIFTED, OF_NODES, POD_PHASES, POD_REPORTS, STATUS_FIELDS
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.listings import depends_on_order, ignores_deleted_pods, lists_pods
from kubeproof.conformance.systems.kubernetes.invariants.reads import EQUALITIES, find_reads
from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME

NAMES_OF_PLACES = (
    {"nodes.metadata.name", "pods.spec.nodeName", "pods.status.nominatedNodeName"},
    {f"nodes.metadata.labels.{HOSTNAME}"},
    {f"nodes.metadata.labels.{ZONE}"},
)
"""The sets of fields whose values change together if nodes change places."""
OF_EQUAL_NODES = (
    "nodes",
    "nodes.metadata",
    "nodes.metadata.name",
    "nodes.metadata.labels",
    "nodes.spec",
    "nodes.spec.unschedulable",
)
"""The fields of nodes, other than single labels, that a search can still show if it takes nodes for interchangeable."""
POD_CONDITIONS = "pods.status.conditions"
DEPLOYMENT_CONDITIONS = "deployments.status.conditions"
UNDELETED_PODS = "pods[undeleted]"
"""Replaces `pods` if no pod matters once it is being deleted."""
READINESS = f"{POD_CONDITIONS}[Ready]"
"""Replaces the conditions of pods if it only matters whether Ready is True."""
AVAILABILITY = f"{DEPLOYMENT_CONDITIONS}[Available]"
"""Replaces the conditions of Deployments if only Available matters."""
DISRUPTIONS = f"{POD_CONDITIONS}[DisruptionTarget]"
EXIT_CODES = "pods.status.containerStatuses.state.terminated.exitCode"
WHOLE_SYNCS = "*.status[of each sync]"
"""Says that no sync omits the write of its status. An older Run lacks it, and so its steps remain possible."""
STALE_BUDGETS = "poddisruptionbudgets.status"
"""Says that evictions and the scheduler read the stored statuses of budgets."""
LATE_JOBS = "jobs[during the event]"
"""Says that Jobs start with the event, although the property is a built-in one."""
EARLY_JOBS = "jobs[during the installation]"
"""Says that Jobs complete before the event, although the property is an invariant."""
RETRYING = {"StatefulSet": "statefulsets", "DaemonSet": "daemonsets"}
"""The workloads whose controllers repeat the write of a status after a conflict, with their resources."""


class Detail(NamedTuple):
    """The simplified fields that some invariants read, and whether they read them in every state or only in converged ones."""

    fields: frozenset[str]
    is_stepwise: bool

    def add(self, field: str) -> Detail:
        """Return a detail with one more field."""
        return self._replace(fields=self.fields | {field})

    def list_status_fields(self, resource: str) -> set[str]:
        """Return the names of the fields that are read in the status of a resource."""
        return {name for name in STATUS_FIELDS[resource] if f"{resource}.status.{name}" in self.fields}

    @property
    def has_pods(self) -> bool:
        """Whether pods other than the `readyPods` are read."""
        return self.has_deleted_pods or UNDELETED_PODS in self.fields

    @property
    def has_deleted_pods(self) -> bool:
        """Whether pods that are being deleted are read."""
        return "pods" in self.fields

    @property
    def has_reports(self) -> bool:
        """Whether the conditions or containers of pods are read."""
        return not self.fields.isdisjoint(POD_REPORTS.fields)

    @property
    def has_phases(self) -> bool:
        """Whether anything is read that changes with the phase of a pod."""
        may_be_ready_late = self.has_deleted_pods and READINESS in self.fields  # A pod can become ready after its deletion.
        return self.has_reports or may_be_ready_late or not self.fields.isdisjoint(POD_PHASES.fields)

    @property
    def is_about_pods(self) -> bool:
        """Whether nothing simplified is read of other objects than pods, so that no status depends on unseen steps."""
        return all(field.startswith("pods") or field == "jobs" for field in self.fields)


def find_detail(invariants: Iterable[Invariant], *, is_narrowed: bool = True) -> Detail:
    """Return the least detail in which all of some invariants can be decided.

    Unless it `is_narrowed`, it has all pods and conditions, even if the invariants look only at some of them.
    """
    fields: set[str] = set()
    is_stepwise = False
    for invariant in invariants:
        read = [field for simplification in LIFTED for field in simplification.list_read_fields(invariant)]
        if is_narrowed:
            read = [_narrow(field, invariant) for field in read]
        if lists_pods(invariant):
            fields.update(read)
        else:
            # All pods in `readyPods` run and are ready, so only their other conditions can change: an eviction adds one.
            fields.update([field for field in read if not field.startswith("pods")])
            fields.update({POD_CONDITIONS} & find_reads(invariant).named)
        is_stepwise |= not invariant.is_eventual
    return Detail(frozenset(fields), is_stepwise)


def add_controller_reads(detail: Detail, workloads: Iterable[Workload]) -> Detail:
    """Return a detail that also has the simplified fields on which the controllers of some workloads act."""
    fields = {*detail.fields}
    for workload in workloads:
        kind = workload.ref.kind
        if kind in RETRYING and detail.list_status_fields(RETRYING[kind]):
            fields.add(WHOLE_SYNCS)
        if runs_with_event(workload):
            fields.add("jobs")  # Budgets and the scheduler count its pods, even if no invariant does.
            for version in workload.versions:
                fields |= _list_policy_reads(version["spec"])
    return detail._replace(fields=frozenset(fields))


def _list_policy_reads(job_spec: Json) -> set[str]:
    policy = job_spec.get("podFailurePolicy") or {}
    fields = {EXIT_CODES if rule.get("onExitCodes") else DISRUPTIONS for rule in policy.get("rules") or ()}
    init_containers = job_spec["template"]["spec"].get("initContainers") or ()
    if EXIT_CODES in fields and any(container.get("restartPolicy") != "Always" for container in init_containers):
        fields.update(POD_PHASES.fields)  # Only the deletion of a pending pod can interrupt an init container.
    return fields


def runs_with_event(workload: Workload) -> bool:
    """Whether a workload is a Job that the search of an invariant can follow from its start."""
    return workload.ref.kind == "Job" and not (workload.is_recurring or workload.pods) and workload.updated is not None


def _narrow(field: str, invariant: Invariant) -> str:
    reads = find_reads(invariant)
    if field == "pods" and ignores_deleted_pods(invariant):
        return UNDELETED_PODS
    if field == POD_CONDITIONS and reads.only_readiness:
        return READINESS
    if field == DEPLOYMENT_CONDITIONS and reads.list_condition_types("deployments") == {"Available"}:
        return AVAILABILITY
    return field


def tells_nodes_apart(invariant: Invariant) -> bool:
    """Whether an invariant may depend on which of two equal nodes a pod is on."""
    reads = find_reads(invariant)
    return reads.includes("nodes") or any(map(reads.includes_value, OF_NODES))


def is_symmetric(invariant: Invariant) -> bool:
    """Whether an invariant keeps its value if two nodes or zones change places that it does not name and whose labels agree.

    That is so if it only tests their names for equality, with each other or with a literal text.
    """
    reads = find_reads(invariant)
    labels = {path for path in reads.named if path.startswith("nodes.metadata.labels.")}
    names = [field for fields in NAMES_OF_PLACES for field in fields]
    is_plain = all(path in labels or path in OF_EQUAL_NODES for path in reads.named if path.partition(".")[0] == "nodes")
    is_part_of_whole = any(field.startswith(f"{path}.") for field in (*names, "nodes.spec.unschedulable") for path in reads.whole)
    if not is_plain or is_part_of_whole or any(kind.name == "Node" for kind in invariant.subjects):
        return False
    if reads.includes_value("pods.spec.affinity") or depends_on_order(invariant):
        return False
    return all(
        reads.list_text_operations(field) <= EQUALITIES and reads.list_partners(field) <= fields
        for fields in NAMES_OF_PLACES
        for field in fields
    )
