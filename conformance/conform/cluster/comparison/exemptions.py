"""Says why a cluster is not held to a property: it lacks what that needs, or Kubernetes does not converge there either.

- If the cluster lacks a kind, the rules that need this kind are not checked. ResourceQuotas, ReplicationControllers and a few
  other kinds are treated as empty instead, unless the test writes some.
- If the cluster lacks defaults, uids or generations, kubeproof adds them before it checks.
- If the cluster lacks one field, in all objects of a kind, and also lacks defaults or generations, the field is treated as
  unimplemented, and is not checked. Such a cluster may also differ from the reference in its conditions, in the pace of its
  rollouts and in how it names pods.
- If the cluster lacks a single counter for all resourceVersions, writes are ordered by when the watches delivered them. A write
  is reported only if it would still be wrong had its watch been delayed.
- If the cluster lacks some watch events, so that a later list differs, the states at rest are checked, but not the writes of
  that step.

PDBs that select the same pod may have a stale status, as in Kubernetes. A Service may have stale endpoints if the test has
given its EndpointSlice to another manager.
"""

from collections.abc import Collection, Iterable

from kubeproof.conformance.conform.cluster.comparison.controllers import PUBLISHERS
from kubeproof.conformance.conform.cluster.trace.actors import OF_WORKLOAD
from kubeproof.conformance.conform.cluster.trace.completion import MANAGED_BY
from kubeproof.conformance.conform.cluster.trace.trace import Trace
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, controller, labels, uid
from kubeproof.conformance.systems.kubernetes.rules.identities import REVISION
from kubeproof.conformance.systems.kubernetes.rules.readiness import BUDGETS, covers

NEEDED_FIELDS = {
    "capacity_is_kept": [("nodes", "status.allocatable")],
    "conditional_binding": [("nodes", "status.allocatable")],
    "job": [("pods", "metadata.finalizers")],
    "jobs_end_as_counted": [("jobs", "status.uncountedTerminatedPods")],
    "jobs_end_for_a_reason": [("jobs", "status.uncountedTerminatedPods")],
    "ordinals_keep_their_identity": [("pods", "spec.hostname")],
    "workloads_keep_to_their_pods": [("pods", "metadata.ownerReferences.blockOwnerDeletion")],
    "slices_describe_their_pods": [
        ("endpointslices", "metadata.ownerReferences"),
        ("endpointslices", "endpoints.targetRef.uid"),
        ("endpointslices", "endpoints.nodeName"),
        ("endpointslices", "endpoints.conditions.serving"),
        ("endpointslices", "endpoints.conditions.terminating"),
    ],
}
"""The fields without which a property cannot be checked at all."""
COUNTS = ("Replicas", "replicas", "Scheduled", "Ready", "Available", "active", "ready", "terminating")
"""How the counts in a status end. A mismatch about one has its name as its code."""
PARTS = {
    "endpoints": "endpoint-controller",
    "endpointslices": "endpointslice-controller",
    "serviceaccounts": "service-account-controller",
    "configmaps": "root-ca-cert-publisher",
    "removal": "namespace-controller",
}
"""The codes of the rules that several controllers establish, each with the one that is responsible."""


def find_lack(trace: Trace, id_: str, kinds: Iterable[str] = ()) -> str:
    """Return the kind or the field without which a property cannot be checked, or ""."""
    for kind in kinds:
        if kind not in trace.listed_at:
            return describe_unwatched(kind)
    for kind, path in NEEDED_FIELDS.get(id_, ()):
        if trace.fields.lacks(kind, *path.split(".")):
            return f"the cluster's {kind} have no {path}"
    return ""


def find_absence(trace: Trace, kind: str, code: str, actors: Collection[str]) -> str:
    """Return the kind, the controller or the field for lack of which a converged state is wrong, or ""."""
    actor = PARTS.get(code) or OF_WORKLOAD.get(kind)
    if actor in actors and actor in trace.absent:
        return f"the cluster has no {actor}"
    if code in PUBLISHERS and code not in trace.listed_at:
        return describe_unwatched(code)
    if code in PARTS and code in trace.listed_at and trace.fields.lacks(code):
        return f"the cluster creates no {code}"
    if (kind, code) == ("statefulsets", "updatedReplicas") and trace.fields.lacks("pods", "metadata", "labels", REVISION):
        return f"the cluster's pods have no label {REVISION}"
    field = "availableReplicas" if code == "status" else code
    if kind in OF_WORKLOAD and field.endswith(COUNTS) and trace.fields.lacks(kind, "status", field):
        return f"the cluster's {kind} have no status.{field}"
    return ""


def find_neglect(trace: Trace, kind: str, value: Object, code: str, until: float) -> str:
    """Return what has happened before a time after which Kubernetes itself leaves an object stale, or ""."""
    changes = [change for change in (*trace.start, *trace.changes) if change.time <= until]
    if kind == BUDGETS:
        # The change of a pod wakes only one of its budgets (disruption.go, getPdbForPod).
        pods = [change.new for change in changes if change.kind == "pods" and change.new and covers(value, change.new)]
        others = [change.new for change in changes if change.kind == BUDGETS and change.new and uid(change.new) != uid(value)]
        if any(covers(other, pod) for other in others for pod in pods):
            return "a pod has several disruption budgets, of which Kubernetes updates only one"
    if kind == "services" and code != "endpoints":
        # The controller takes its cache for stale while that lacks a slice which it has written.
        edited = {sent.key for sent in trace.requests if sent.kind == "endpointslices"}
        for change in changes:
            is_edited = change.kind == "endpointslices" and change.key in edited and controller(change.old) == uid(value)
            if is_edited and change.new and labels(change.old).get(MANAGED_BY) != labels(change.new).get(MANAGED_BY):
                return "the test has given an EndpointSlice another manager, and Kubernetes does not replace such a slice"
    return ""


def describe_unwatched(kind: str) -> str:
    """Return the reason for a property that reads a kind which the trace lacks."""
    return f"{kind} are not served, or not watched"
