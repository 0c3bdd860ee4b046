"""Recognises the bugs that the supported releases are known to have, so that a campaign reports only new ones.

A hazard of hazards.yaml excuses every violation of a property under some faults. Most of these need no fault, and their property
also finds unknown ones. So each has a condition on the run that is as narrow as its cause, and ends with its fix.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import cached_property
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.conform.generated.openings import Opening, list_openings
from kubeproof.conformance.conform.generated.runner import Run
from kubeproof.conformance.conform.specifications.views import Views
from kubeproof.conformance.operators.effects import Effect
from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.conformance.operators.harness.record import RecordedWrite
from kubeproof.conformance.operators.hazards import CONDITIONS_BY_FAULT, Hazard
from kubeproof.conformance.operators.oracles import list_triggered_faults
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    REQUIRED,
    Object,
    at,
    controller,
    find_tolerations,
    has,
    has_ended,
    is_active,
    is_deleted,
    items,
    labels,
    list_claim_names,
    matches_node_terms,
    name,
    node_of,
    selects,
    selects_node,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.rules.placement import (
    affinity_is_kept,
    anti_affinity_is_kept,
    find_shared_ports,
    skew_is_kept,
)
from kubeproof.conformance.systems.kubernetes.rules.readiness import SCALABLE, SLICE_MANAGERS
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.impl.release import Behaviour, Older

UNBOUND = "pods_that_fit_are_bound"
SHARED = (
    *("capacity_is_kept", "conditional_binding", "filters", "ports_are_exclusive", "anti_affinity_is_kept", "affinity_is_kept"),
    *("skew_is_kept", "volumes_are_usable", "volumes_can_be_attached", "devices_are_allocated_once"),
)
"""The properties that a scheduler keeps only if it knows all earlier bindings."""
OVERLOOKED = "kube-scheduler-changes-overlooked.md"


class Scene:
    """The `objects` at the end of a step with a violation, and the `writes` and `errors` of that step."""

    def __init__(self, run: Run, finding: Effect) -> None:
        recorded = run.record.writes
        step = finding.step or 0
        self._views = Views(run.setup, recorded)
        self._end = sum(write.step <= step for write in recorded)
        # A fault may join steps, whose state is then checked only after the last.
        first = min([step, *(fault.step for fault in run.plan.faults if step < fault.step + fault.span)])
        first = run.plan.find_first_joined(first)
        self.faults = [fault for fault in list_triggered_faults(run.record) if fault.step <= step]
        self._recorded = recorded[: self._end]
        self.sentence = finding.message
        self.objects = self._views.get_present(self._end)
        self.history = self._views.writes[: self._end]
        self.writes = self.history[sum(write.step < first for write in recorded) :]
        self.errors = " ".join(
            entry.text for entry in run.record.timeline if entry.kind == "error" and first <= entry.step <= step
        )

    def list_unobserved(self) -> Iterator[tuple[RecordedWrite, RecordedWrite]]:
        """Yield each write that a fault may have kept from the component, with each of its later writes in this step."""
        if not any("stale-cache" in CONDITIONS_BY_FAULT[fault.kind] for fault in self.faults):
            return
        for index in range(self._end - len(self.writes), self._end):
            write = self._recorded[index]
            if write.replica:
                yield from ((earlier, write) for earlier in self._recorded[write.observed : index])

    @cached_property
    def _openings(self) -> list[Opening]:
        return [opening for opening in list_openings(self._views, self._recorded) if f"/{name(opening.pod)}:" in self.sentence]

    def list_openings(self, *filters: Rule) -> list[tuple[Object, Write]]:
        """Return the pending pod with each write since which one of these filters lets it fit."""
        return [(pod, write) for pod, rule, write in self._openings if rule in filters]


class KnownBug(NamedTuple):
    """A bug that violates some properties where it `explains` the scene, until the release of the row `fix`."""

    properties: tuple[str, ...]
    hazard: Hazard
    explains: Callable[[Scene], bool]
    fix: Behaviour | Older | None

    def is_fixed(self, operator: Operator) -> bool:
        """Whether the release of a component no longer has it."""
        if isinstance(self.fix, Older):
            return operator.minor is not None and not self.fix.applies(operator.minor)
        return self.fix is not None and operator.release.has(self.fix)


KNOWN_BUGS: list[KnownBug] = []


def find_known_bug(run: Run, finding: Effect) -> Hazard | None:
    """Return the hazard of the known bug that has caused a violation, if any."""
    scene = Scene(run, finding)
    for bug in KNOWN_BUGS:
        if finding.property in bug.properties and not bug.is_fixed(run.operator) and bug.explains(scene):
            return bug.hazard
    return None


def _known(*properties: str, see: str, fix: Behaviour | Older | None = None) -> Callable[[Callable[[Scene], bool]], KnownBug]:
    """Declare a known bug, with its page in docs/findings. The docstring is its effect."""

    def declare(explains: Callable[[Scene], bool]) -> KnownBug:
        hazard = Hazard(frozenset({"always"}), " ".join((explains.__doc__ or "").split()), f"findings/{see}")
        KNOWN_BUGS.append(KnownBug(properties, hazard, explains, fix))
        return KNOWN_BUGS[-1]

    return declare


# ---- the scheduler


def _list_terms(pod: Object, kind: str = "podAntiAffinity") -> list[Object]:
    return items(pod, "spec", "affinity", kind, REQUIRED)


def _leaves(write: Write) -> bool:
    return write.kind == "pods" and (write.new is None or has_ended(write.new))


@_known(UNBOUND, see="kube-scheduler-spread-terminating.md")
def spread_overlooks_termination(scene: Scene) -> bool:
    """A pod that waits for its spread is not retried when another starts to terminate, although that no longer counts."""
    return any(write.kind == "pods" and write.deletes and write.new for _, write in scene.list_openings(skew_is_kept))


@_known(UNBOUND, see=OVERLOOKED)
def spread_overlooks_selected_label(scene: Scene) -> bool:
    """A pod that waits for its spread is not retried when a node gains or loses a label that the pod selects."""
    return any(
        write.kind == "nodes" and write.old and write.new and selects_node(pod, write.old) != selects_node(pod, write.new)
        for pod, write in scene.list_openings(skew_is_kept)
    )


@_known(UNBOUND, see=OVERLOOKED, fix=Behaviour.REPELLED_PODS_REQUEUED)
def repelling_pod_leaves(scene: Scene) -> bool:
    """A pod is not retried when another leaves whose anti-affinity has repelled it (kubernetes#134393)."""
    return any(_leaves(write) and _list_terms(write.value) for _, write in scene.list_openings(anti_affinity_is_kept))


@_known(UNBOUND, see=OVERLOOKED, fix=Behaviour.REPELLED_PODS_REQUEUED)
def affinity_overlooks_own_labels(scene: Scene) -> bool:
    """A pod that an affinity or an anti-affinity rejects is not retried when its own labels change (kubernetes#135394)."""
    return any(uid(write.value) == uid(pod) for pod, write in scene.list_openings(affinity_is_kept, anti_affinity_is_kept))


@_known(UNBOUND, see=OVERLOOKED, fix=Behaviour.ANY_ANTI_AFFINITY_TERM_REQUEUES)
def anti_affinity_needs_all_terms(scene: Scene) -> bool:
    """A pod is not retried after a change that concerns only one of several terms of an anti-affinity (kubernetes#139161)."""
    return any(
        write.kind == "pods" and max(len(_list_terms(pod)), len(_list_terms(write.value))) > 1
        for pod, write in scene.list_openings(anti_affinity_is_kept)
    )


@_known(UNBOUND, see=OVERLOOKED)
def affinity_overlooks_namespace_labels(scene: Scene) -> bool:
    """A pod is not retried after a change of a pod that an affinity term selects by the labels of its namespace."""
    for pod, write in scene.list_openings(affinity_is_kept, anti_affinity_is_kept):
        terms = [*_list_terms(pod, "podAffinity"), *_list_terms(pod), *_list_terms(write.value)]
        if write.kind == "pods" and any(term.get("namespaceSelector") for term in terms):
            return True
    return False


@_known(UNBOUND, see=OVERLOOKED)
def affinity_overlooks_last_peer(scene: Scene) -> bool:
    """A pod with an affinity to its own kind is not retried when the last other such pod stops counting (kubernetes#141354)."""
    for pod, write in scene.list_openings(affinity_is_kept):
        terms = _list_terms(pod, "podAffinity")
        if write.kind == "nodes":
            has_left = any(term["topologyKey"] in labels(write.old).keys() - labels(write.new).keys() for term in terms)
        else:
            has_left = bool(node_of(write.old)) and all(selects(term["labelSelector"], labels(write.old)) for term in terms)
        if has_left:
            return True
    return False


@_known(UNBOUND, see=OVERLOOKED)
def anti_affinity_overlooks_nodes(scene: Scene) -> bool:
    """A pod that the anti-affinity of another repels is not retried when a node is relabelled or deleted."""
    for pod, write in scene.list_openings(anti_affinity_is_kept):
        # The hint reads only the terms of the pending pod, and gets no deletions.
        keys = [term["topologyKey"] for term in _list_terms(pod)]
        is_noticed = write.creates or any(labels(write.old).get(key) != labels(write.new).get(key) for key in keys)
        if write.kind == "nodes" and not (write.new and is_noticed):
            return True
    return False


@_known(UNBOUND, see="generated-plans.md#a-preemptor-waits-if-its-victim-ends-first")
def victim_ends_first(scene: Scene) -> bool:
    """A pod is not retried if its victim ends or is removed before the scheduler has deleted it."""
    stuck = [pod for pod in scene.objects.list_unbound_pods() if f"/{name(pod)}:" in scene.sentence]
    is_nominated = any(at(pod, "status", "nominatedNodeName") for pod in stuck)
    has_ended_first = any(write.actor == SCHEDULER and write.old and has_ended(write.old) for write in scene.writes)
    return is_nominated and (has_ended_first or ": 404 " in scene.errors)


@_known("volumes_are_usable", see="generated-plans.md#the-zone-label-of-a-volume-is-ignored")
def zone_label_is_ignored(scene: Scene) -> bool:
    """The zone label of a volume is ignored if its claim is ephemeral, or waits for its first consumer."""
    found = re.search(r"reaches the volume (\S+), got (\S+)", scene.sentence)
    if not found:
        return False
    volume = scene.objects.get("persistentvolumes", found[1], "")
    node = scene.objects.get("nodes", found[2], "")
    claim = scene.objects.get_by_uid("persistentvolumeclaims", at(volume, "spec", "claimRef", "uid") or "")
    is_bound_late = any(write.actor == SCHEDULER and name(write.value) == found[1] for write in scene.history)
    is_ignored = is_bound_late or controller(claim)
    return bool(is_ignored and node and matches_node_terms(node, at(volume, "spec", "nodeAffinity", "required")))


@_known("ports_are_exclusive", "filters", see="kube-scheduler-shared-port.md")
def shared_port_is_freed(scene: Scene) -> bool:
    """A host port that two pods of a node have had counts as free when one of them leaves."""
    return "port" in scene.sentence and any(
        find_shared_ports(write.value, other.value) and node_of(write.value) == node_of(other.value)
        for write in scene.history
        if write.kind == "pods" and write.creates and node_of(write.value)
        for other in scene.history
        if other.kind == "pods" and uid(other.value) != uid(write.value) and f"{name(other.value)}:" not in scene.sentence
    )


@_known(*SHARED, see="former-leader.md")
def binding_of_another_is_unknown(scene: Scene) -> bool:
    """A scheduler that has not observed the binding of another leader breaks a constraint between the two pods."""
    return any(earlier.replica not in (0, write.replica) for earlier, write in scene.list_unobserved())


@_known(*SHARED, see="scheduler-binding-timeout.md")
def lost_binding_frees_capacity(scene: Scene) -> bool:
    """A binding whose response is lost counts as failed, and a waiting pod gets the same capacity, port or domain."""
    return any(fault.kind == "lose-response" and fault.point and fault.point.resource == "pods/binding" for fault in scene.faults)


@_known(
    "victims_have_lower_priority",
    "ordinals_end_in_order",
    "stateful_set",
    see="generated-plans.md#a-victim-is-deleted-by-its-name",
)
def namesake_is_deleted(scene: Scene) -> bool:
    """The scheduler and StatefulSets delete a pod by its name, so with a stale cache they hit its successor."""
    return any(
        earlier.new is None and earlier.key == write.key and write.verb == "delete" for earlier, write in scene.list_unobserved()
    )


# ---- controllers


@_known("endpoints_are_ready_pods", see="generated-plans.md#slices-stay-when-a-service-loses-its-selector")
def slices_outlive_selector(scene: Scene) -> bool:
    """The EndpointSlices of a Service stay when its selector is removed (kubernetes#118376)."""
    return any(
        labels(value).get("endpointslice.kubernetes.io/managed-by") == SLICE_MANAGERS[0]
        for service in scene.objects.all("services")
        if not service["spec"].get("selector")
        for value in scene.objects.list_controlled("endpointslices", uid(service))
    )


@_known(
    "endpoints_are_ready_pods",
    "slices_describe_their_pods",
    see="generated-plans.md#an-unready-pod-stays-an-endpoint-when-it-ends",
)
def end_of_unready_pod_starts_no_sync(scene: Scene) -> bool:
    """A pod that ends while it is not ready stays an endpoint, and with publishNotReadyAddresses a ready one."""
    return any(
        is_active(write.old) and not has(write.old, "Ready") and f"'{at(write.old, 'status', 'podIP')}'" in scene.sentence
        for write in scene.writes
        if write.kind == "pods" and write.old and write.new and has_ended(write.new)
    )


@_known("rollouts_complete", see="generated-plans.md#a-failed-pod-stalls-a-recreate-rollout", fix=Behaviour.TERMINATING_REPLICAS)
def ended_pod_stalls_recreation(scene: Scene) -> bool:
    """A Deployment with the strategy Recreate waits for its progress deadline if an old pod has ended (kubernetes#128798)."""
    recreates = any(at(deployment, "spec", "strategy", "type") == "Recreate" for deployment in scene.objects.all("deployments"))
    pods = [*filter(controller, scene.objects.all("pods"))]
    return recreates and bool(pods) and all(map(has_ended, pods))


@_known("rollouts_complete", see="generated-plans.md#a-recreate-deployment-with-two-active-replicasets-is-stuck")
def recreation_ignores_scaling(scene: Scene) -> bool:
    """A Deployment with the strategy Recreate is stuck if it is scaled while two ReplicaSets have pods (kubernetes#125568)."""
    scaling = _list_scaling_deployments(scene)
    return any(at(deployment, "spec", "strategy", "type") == "Recreate" and len(sizes) > 1 for deployment, sizes in scaling)


@_known("rollouts_complete", see="generated-plans.md#a-deployment-is-stuck-if-its-replicaset-already-has-the-new-size")
def scaling_without_effect_never_ends(scene: Scene) -> bool:
    """A Deployment starts no rollout once it is scaled to the size that its only active ReplicaSet already has."""
    return any(sizes == [get_spec_replicas(deployment)] for deployment, sizes in _list_scaling_deployments(scene))


def _list_scaling_deployments(scene: Scene) -> Iterator[tuple[Object, list[int]]]:
    """Yield each Deployment whose sync only scales (isScalingEvent), with the sizes of its active ReplicaSets."""
    for deployment in scene.objects.all("deployments"):
        active = [*filter(get_spec_replicas, scene.objects.list_controlled("replicasets", uid(deployment)))]
        desired = {at(value, "metadata", "annotations", "deployment.kubernetes.io/desired-replicas") for value in active}
        if desired - {None, str(get_spec_replicas(deployment))}:
            yield deployment, [*map(get_spec_replicas, active)]


@_known(
    *("surge", "surge_is_kept", "availability", "rolling_update", "recreated_after_the_end"),
    see="generated-plans.md#a-deployment-overlooks-its-own-replicaset",
)
def own_replica_set_is_unobserved(scene: Scene) -> bool:
    """A Deployment that has not observed the last write of one ReplicaSet resizes another, despite its strategy."""
    return any(
        earlier.replica and earlier.key != write.key and earlier.key.resource == write.key.resource == "replicasets.apps"
        for earlier, write in scene.list_unobserved()
    )


@_known(
    "claims_follow_the_policy",
    see="generated-plans.md#a-statefulset-does-not-own-a-claim-that-its-cache-gets-late",
    fix=Behaviour.OWN_WRITES_AWAITED,
)
def own_claim_is_unobserved(scene: Scene) -> bool:
    """A claim that its StatefulSet observes only after the last sync gets no owner, despite the retention policy."""
    unobserved = [earlier.key for earlier, _ in scene.list_unobserved() if earlier.replica and earlier.old is None]
    return any(key.resource == "persistentvolumeclaims" and f"/{key.name}:" in scene.sentence for key in unobserved)


@_known("budgets_show_the_allowance", "budgets_are_kept", see="disruption-budget-stale.md")
def budget_keeps_relabelled_pod(scene: Scene) -> bool:
    """A disruption budget still counts a pod whose new labels it does not select, and may allow an eviction too many."""
    selectors = [at(budget, "spec", "selector") for budget in scene.objects.all("poddisruptionbudgets")]
    return any(
        selects(selector, labels(write.old)) and not selects(selector, labels(write.new))
        for selector, write in product(selectors, scene.writes)
        if write.kind == "pods" and write.old and write.new
    )


@_known("budgets_show_the_allowance", see="disruption-budget-stale.md")
def budget_overlooks_scaling(scene: Scene) -> bool:
    """A disruption budget keeps its allowance when its workload is scaled, until one of its pods changes."""
    selectors = [at(budget, "spec", "selector") for budget in scene.objects.all("poddisruptionbudgets")]
    is_overlooked = False
    for write in scene.writes:
        if write.kind in SCALABLE and get_spec_replicas(write.old) != get_spec_replicas(write.new):
            is_overlooked = True
        elif write.kind == "pods" and any(selects(selector, labels(write.value)) for selector in selectors):
            is_overlooked = False
    return is_overlooked


@_known("daemons_are_replaced", see="generated-plans.md#a-daemonset-takes-adopted-pods-for-updated")
def adopted_daemon_counts_as_updated(scene: Scene) -> bool:
    """A DaemonSet does not update an adopted pod whose template has had the same generation as its own."""
    for write in scene.history:
        if write.kind == "pods" and write.old and not controller(write.old) and name(write.value) in scene.sentence:
            daemon_set = scene.objects.get_by_uid("daemonsets", controller(write.new))
            generation = at(daemon_set, "metadata", "annotations", "deprecated.daemonset.template.generation") or "1"
            if daemon_set and generation == labels(write.value).get("pod-template-generation"):
                return "old revision" in scene.sentence
    return False


@_known("intolerant_pods_are_evicted", see="generated-plans.md#a-second-taint-does-not-shorten-the-time-until-an-eviction")
def first_timer_stays(scene: Scene) -> bool:
    """A pod that waits for its eviction keeps that time when its node gets a taint that it tolerates for a shorter one."""
    pods = [pod for pod in scene.objects.all("pods") if f"/{name(pod)}:" in scene.sentence]
    for pod, write in product(pods, scene.history):
        if write.kind == "nodes" and name(write.value) == node_of(pod) and write.old and write.new:
            old, new = (taints(node, "NoExecute") for node in (write.old, write.new))
            if old and new and old != new and all(find_tolerations(pod, taint) for taint in old + new):
                return True
    return False


@_known(
    "jobs_report_their_pods",
    see="generated-plans.md#a-job-that-backs-off-reports-no-active-pods",
    fix=Behaviour.ACTIVE_PODS_COUNTED_IN_BACKOFF,
)
def backoff_hides_active_pods(scene: Scene) -> bool:
    """A Job that delays a new pod reports no active ones, or cannot write its status at all (kubernetes#139428)."""
    has_failure = any(write.kind == "pods" and not (write.new and is_active(write.new)) for write in scene.history)
    reports_none = has_failure and "status.active" in scene.sentence and scene.sentence.endswith("got 0")
    return reports_none or "more ready pods than active" in scene.errors


@_known(
    "jobs_report_their_pods", "jobs_make_progress", see="generated-plans.md#a-job-waits-for-a-terminating-pod-that-it-has-lost"
)
def release_of_terminating_pod_starts_no_sync(scene: Scene) -> bool:
    """A Job still counts a terminating pod whose owner reference is removed, and may never replace it."""
    return any(
        at(scene.objects.get_by_uid("jobs", controller(write.old)), "status", "terminating")
        for write in scene.writes
        if write.kind == "pods" and is_deleted(write.new) and controller(write.old) != controller(write.new)
    )


@_known("job", see="generated-plans.md#a-job-counts-a-success-again-when-it-adopts-the-pod")
def adopted_success_is_counted_again(scene: Scene) -> bool:
    """A Job counts a succeeded pod again if its owner reference is removed, and completes too early."""
    ended = [write for write in scene.history if write.kind == "pods" and at(write.new, "status", "phase") == "Succeeded"]
    released = {
        (uid(write.value), controller(write.old)) for write in ended if controller(write.old) and not controller(write.new)
    }
    return any(
        (uid(write.new), controller(write.new)) in released for write in scene.writes if write.new and not controller(write.old)
    )


@_known("jobs_make_progress", see="generated-plans.md#a-suspended-job-cannot-finish")
def suspended_job_lacks_start_time(scene: Scene) -> bool:
    """A suspended Job whose end is decided does not finish, since the API server rejects that without a startTime."""
    is_rejected = "startTime is required for finished job" in scene.errors
    specs = [job["spec"] for job in scene.objects.all("jobs")]
    return is_rejected and any(spec.get("suspend") and spec.get("completions") != 0 for spec in specs)


@_known("ordinals_are_complete", see="generated-plans.md#a-statefulset-waits-for-its-backoff-when-a-name-becomes-free")
def freed_name_starts_no_sync(scene: Scene) -> bool:
    """A StatefulSet waits for its backoff, of up to 1,000 s, after a foreign pod with the name of its own is removed."""
    removed = [write.value for write in scene.writes if write.kind == "pods" and write.new is None]
    return any(
        name(pod).startswith(f"{name(stateful_set)}-") and controller(pod) != uid(stateful_set)
        for stateful_set in scene.objects.all("statefulsets")
        for pod in removed
    )


@_known(
    "ordinals_are_complete",
    "broken_ordinals_are_repaired",
    see="generated-plans.md#a-statefulset-is-stuck-on-an-adopted-pod-without-its-claim",
)
def adopted_pod_lacks_claim(scene: Scene) -> bool:
    """A StatefulSet is stuck if it adopts a pod without one of its claims, since it tries to add a volume to that pod."""
    return "pod updates may not change fields" in scene.errors and any(
        f"{name(claim)}-{name(pod)}" not in list_claim_names(pod)
        for stateful_set in scene.objects.all("statefulsets")
        for claim in items(stateful_set, "spec", "volumeClaimTemplates")
        for pod in scene.objects.list_controlled("pods", uid(stateful_set))
    )


@_known("ordinals_are_complete", see="statefulset-missing-pod.md")
def removed_claim_starts_no_sync(scene: Scene) -> bool:
    """A StatefulSet that has waited for the removal of a claim does not notice it, and stays a pod short."""
    has_waited = any(write.kind == "persistentvolumeclaims" and write.new is None for write in scene.writes)
    return has_waited and "expected the ordinals" in scene.sentence


@_known("converges", see="generated-plans.md#a-shared-claim-is-reserved-and-released-without-end")
def ended_pod_is_reserved_again(scene: Scene) -> bool:
    """A ResourceClaim that is still in use is reserved for an ended pod and released again, without end (kubernetes#141274)."""
    ended = {uid(pod) for pod in scene.objects.all("pods") if has_ended(pod)}
    for write in scene.writes:
        before, after = ({user["uid"] for user in items(claim, "status", "reservedFor")} for claim in (write.old, write.new))
        if before and ended & (after - before):
            return True
    return False


@_known(
    "pods_get_their_device_claims",
    see="generated-plans.md#a-pod-waits-for-its-backoff-when-its-template-is-created",
    fix=Older.TEMPLATES_UNWATCHED,
)
def new_template_starts_no_sync(scene: Scene) -> bool:
    """A pod that is older than its ResourceClaimTemplate gets its claim only after a backoff, of up to 1,000 s."""
    return any(write.kind == "resourceclaimtemplates" and write.creates for write in scene.writes)


@_known(
    "unused_volumes_are_detached",
    see="generated-plans.md#an-attachment-stays-when-its-driver-stops-attaching",
    fix=Older.ATTACHMENTS_LEFT,
)
def attachment_outlives_requirement(scene: Scene) -> bool:
    """A VolumeAttachment is never deleted once its CSIDriver no longer requires attachments (kubernetes#129664)."""
    return any(write.kind == "csidrivers" and at(write.new, "spec", "attachRequired") is False for write in scene.history)
