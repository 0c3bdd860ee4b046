"""`Course`: which of the steps in the life of a pod, a budget and a node a search takes separately.

It follows from what the invariants read (`detail.py`), and from what the statuses that they read depend on. A StatefulSet, for
example, counts a deleted pod in `readyReplicas` for as long as that is ready, whereas a ReplicaSet does not.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.groups import Group
from kubeproof.conformance.manifests.model.detail import DISRUPTIONS, EXIT_CODES, READINESS, STALE_BUDGETS, WHOLE_SYNCS, Detail
from kubeproof.conformance.manifests.model.events import Stage
from kubeproof.conformance.manifests.model.world.statuses import StoredFields
from kubeproof.conformance.manifests.simplifications import CONTAINER_STATUSES, GRACE_PERIOD, NODE_STEPS


class Course(NamedTuple):
    """The search of the built-in properties has none of these, except for the last in a race with evictions."""

    is_stepwise: bool = False
    """An invariant observes every state after the installation."""
    has_terminating: bool = False
    """Every deleted pod terminates before it is removed."""
    has_endings: bool = False
    """A deleted pod reaches a terminal phase, from which on it no longer keeps its replacement waiting."""
    has_expiry: bool = False
    """The kubelet sets the grace period of a pod that has ended to 0, and the API server then removes it."""
    has_phases: bool = False
    """A pod may run before it is ready, and a deleted one keeps its phase until it fails or succeeds."""
    has_readiness: bool = False
    """A deleted pod stays ready until its kubelet reports otherwise."""
    has_reports: bool = False
    """Each write of a pod's conditions is a step."""
    has_disruptions: bool = False
    """A pod gets the condition DisruptionTarget before it is evicted."""
    has_containers: bool = False
    """A container may pass its probe after all others."""
    has_exit_codes: bool = False
    """Each container of a Job's deleted pod may have its own exit code."""
    has_whole_syncs: bool = False
    """A sync that has written its pods also writes its status, before the next sync of that object starts."""
    has_unschedulable: bool = False
    """The scheduler reports that a pod fits nowhere, which gives that pod its first condition."""
    marks_pods_singly: bool = False
    """The pods of an unreachable node lose their readiness one by one."""
    has_node_steps: bool = False
    """The nodes of a zone are found unreachable one by one."""
    has_late_taints: bool = False
    """A node gets and loses each taint in a step of its own."""
    stores_budgets: bool = False
    """Evictions are decided on stored statuses."""


def find_course(detail: Detail, stored: StoredFields, group: Group, stages: Sequence[Stage], *, is_awaited: bool) -> Course:
    """Return the course for a detail. `is_awaited` says that a terminating pod of a ReplicaSet may delay another step."""
    kinds = {workload.ref.kind for workload in group.workloads}
    counted = {kind for kind in ("ReplicaSet", "StatefulSet", "DaemonSet") if stored.has_status(kind)}
    counts_terminating = stored.has_field("ReplicaSet", "terminatingReplicas")
    reads_budgets = bool(detail.list_status_fields("poddisruptionbudgets"))
    has_terminating = detail.has_deleted_pods or counts_terminating or "poddisruptionbudgets.status.expectedPods" in detail.fields
    reads_readiness = READINESS in detail.fields
    is_replaced_early = is_awaited or "DaemonSet" in kinds
    return Course(
        is_stepwise=detail.is_stepwise,
        has_terminating=has_terminating,
        has_endings=counts_terminating or (has_terminating and is_replaced_early) or "DaemonSet" in counted & kinds,
        has_expiry=GRACE_PERIOD in detail.fields,
        has_phases=detail.has_phases,
        has_readiness=detail.has_reports
        or (reads_readiness and detail.has_deleted_pods)
        or bool(counted & kinds - {"ReplicaSet"}),
        has_reports=detail.has_reports,
        has_disruptions=detail.has_reports or DISRUPTIONS in detail.fields,
        has_containers=not detail.fields.isdisjoint(CONTAINER_STATUSES),
        has_exit_codes=EXIT_CODES in detail.fields,
        has_whole_syncs=WHOLE_SYNCS in detail.fields,
        has_unschedulable=detail.has_reports or reads_readiness,
        marks_pods_singly=detail.has_reports or reads_readiness or bool(counted or stored.jobs) or reads_budgets,
        has_node_steps=not detail.fields.isdisjoint(NODE_STEPS.fields),
        has_late_taints="nodes.spec.taints" in detail.fields,
        stores_budgets=reads_budgets or STALE_BUDGETS in detail.fields or any(stage.has_races for stage in stages),
    )
