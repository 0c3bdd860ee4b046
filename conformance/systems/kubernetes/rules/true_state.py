"""Rules that compare a write with what is stored, although its sender has decided on a cache.

The rules of the other modules accept a write that some stale cache justifies, so they say less than Kubernetes' documentation.
These say what users rely on, and Kubernetes breaks each of them. So only `kubeproof conform` checks them, in the finished record
of a test (conform/true_state.py), where a hazard can name the cause (conform/known_flaws/hazards/true_state.py).
"""

from functools import partial
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    is_deleted,
    items,
    name,
    namespace,
    node_of,
    owners,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules import autoscalers, jobs, volumes
from kubeproof.conformance.systems.kubernetes.rules.identities import RETENTION, deletes_claims
from kubeproof.conformance.systems.kubernetes.rules.ownership import COLLECTOR
from kubeproof.conformance.systems.kubernetes.rules.readiness import SCALABLE
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.conformance.systems.kubernetes.rules.rule import CONFORM, RECORD, Check, Mismatch, each_of, expect, on
from kubeproof.conformance.systems.kubernetes.rules.volumes import ATTACHER, ATTACHMENTS, CLAIMS, VOLUMES, get_attached_volume

on_record = partial(on, needs=(CONFORM, RECORD))


@on_record(ATTACHMENTS, by=ATTACHER, when=CREATES, reads=(VOLUMES, CLAIMS), source=volumes.PAGE + "#access-modes")
def claim_modes_limit_nodes(write: Write, history: History) -> Check:
    """A volume that several nodes could share is attached to one node at a time if its claim asks only for ReadWriteOnce.
    Otherwise two nodes write to data that an application takes for its own."""
    objects = history.objects
    volume = objects.get(VOLUMES, get_attached_volume(write.value), "")
    # disks_have_one_node checks the other volumes.
    if volume is None or not volumes.is_shareable(volume):
        return None
    claim = objects.get_by_uid(CLAIMS, volumes.get_claim_uid(volume))
    if claim is None or volumes.is_shareable(claim):
        return None
    nodes = sorted(map(node_of, volumes.list_attachments(objects, name(volume))))
    return expect(len(nodes) == 1, f"one node for the claim {name(claim)}", nodes)


@on_record("pods", by=jobs.JOB_CONTROLLER, when=CREATES, reads="jobs", source=jobs.PAGE + "#pod-backoff-failure-policy")
def no_pod_after_backoff_limit(write: Write, history: History) -> Check:
    """A Job gets no pod once more of its pods have failed than backoffLimit allows, and none for an index that has failed for
    good, whatever its controller has observed. Otherwise work that must not be retried runs again."""
    owner = controller(write.value)
    job = history.before.get_by_uid("jobs", owner)
    if job is None:
        return None
    progress = jobs.Progress(job, history.before.list_unsettled_pods(owner))
    if progress.lost & jobs.get_index_bit(write.value):
        return Mismatch("no pod for a failed index", at(write.value, "metadata", "annotations", jobs.INDEX), job)
    limit = job["spec"].get("backoffLimit", inf)
    return expect(progress.failed <= limit, f"at most {limit} failures before a new pod", progress.failed, job)


@on_record(*SCALABLE, by=autoscalers.AUTOSCALER, when=UPDATES, reads=autoscalers.AUTOSCALERS, source=autoscalers.PAGE)
def scaling_is_in_stored_range(write: Write, history: History) -> Check:
    """An autoscaler scales its target only to between the minReplicas and maxReplicas that are stored at that moment.
    Otherwise a workload loses pods that a user has just demanded, or gets more than the user allows."""
    target = write.value
    replicas = get_spec_replicas(target)
    specs = [autoscaler["spec"] for autoscaler in history.before.all(autoscalers.AUTOSCALERS, namespace(target))]
    ranges = [
        (spec.get("minReplicas", 1), spec["maxReplicas"])
        for spec in specs
        if (spec["scaleTargetRef"]["kind"], spec["scaleTargetRef"]["name"]) == (target["kind"], name(target))
    ]
    if not ranges or replicas == get_spec_replicas(write.old):
        return None
    return expect(any(least <= replicas <= most for least, most in ranges), "{} to {} replicas".format(*ranges[0]), replicas)


@on_record(CLAIMS, by=COLLECTOR, when=DELETES, reads="statefulsets", source=RETENTION)
def retained_claims_stay(write: Write, history: History) -> Check:
    """The garbage collector deletes a claim along with its StatefulSet only if that had `whenDeleted: Delete` when it was
    deleted. Otherwise data is lost that a user has chosen to keep."""
    claim = write.value

    def check(owner: Object) -> Check:
        versions = [version for version in history.list_cached_versions("statefulsets", owner["uid"]) if not is_deleted(version)]
        if not versions or not _has_template_for(versions[-1], claim):
            return None
        is_allowed = deletes_claims(versions[-1], "whenDeleted")
        return expect(is_allowed, f"that the StatefulSet {owner['name']} had whenDeleted: Delete", "Retain")

    return each_of(map(check, owners(claim)))


def _has_template_for(stateful_set: Object, claim: Object) -> bool:
    prefixes = [f"{name(template)}-{name(stateful_set)}" for template in items(stateful_set, "spec", "volumeClaimTemplates")]
    return name(claim).rpartition("-")[0] in prefixes
