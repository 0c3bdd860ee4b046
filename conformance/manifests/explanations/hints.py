"""Says what to try for a violation that no explored change has fixed, and recognizes replicas that compete for one claim."""

from collections import Counter
from typing import NamedTuple

from kubeproof.conformance.manifests.model.causes import Cause, Reason
from kubeproof.conformance.manifests.outcomes import Counterexample
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

VOLUME_RULES = frozenset(("VolumeBinding", "VolumeRestrictions", "VolumeZone"))
EXCLUSIVE_MODES = {"ReadWriteOnce": "node", "ReadWriteOncePod": "pod"}
"""The access modes that admit only one user of a claim, each with the kind of that user."""
BY_REASON = {
    Reason.ADMISSION: "make the pod meet the policy that rejects it, or relax that policy",
    Reason.QUOTA: "give the pods requests and limits that fit the quota, or raise it",
    Reason.WEBHOOK: "exempt these pods from the webhook, or give it `failurePolicy: Ignore`",
    Reason.UNSCHEDULABLE: "relax a rule that the scheduler names, or add Nodes that meet all of them to the input",
    Reason.VOLUME_ATTACHED: "let the pod that has the volume stop first, or make the claim ReadWriteMany",
    Reason.DEAD_NODE: "let the pod leave a failed node, or have such nodes tainted as out-of-service",
    Reason.DEPENDENCY: "let the pod become ready without what it waits for",
    Reason.SEVERAL_BUDGETS: "let only one PodDisruptionBudget select each pod",
    Reason.STRICT_BUDGET: "let the PodDisruptionBudget allow one eviction",
    Reason.SKEW: "raise maxSkew, or run a descheduler",
    Reason.CONTROL_PLANE: "spread the control plane over three zones",
}
BY_PROPERTY = {
    "available": "run several ready replicas in different zones, with rolling updates and a PodDisruptionBudget",
    "budget_kept": "run more replicas in more zones, or let the PodDisruptionBudget require fewer",
}


class SharedClaim(NamedTuple):
    """A claim that all replicas of a workload name, although it admits only one node or pod."""

    name: str
    mode: str

    def explain(self) -> str:
        """Return why it stops pods."""
        return f"the replicas share the {self.mode} claim {self.name}, which only one {EXCLUSIVE_MODES[self.mode]} can use"


def find_shared_claim(example: Counterexample, inputs: Inputs) -> SharedClaim | None:
    """Return the claim for which a replica waits while another one has it."""
    if not any(map(_is_about_volume, example.causes)):
        return None
    last = example.steps[-1].placement if example.steps else example.start
    objects = inputs.by_ref
    for ref in example.workloads:
        pods = [pod for pod in last.pods if pod.workload == ref and pod.phase != "terminating"]
        # The old and the new pod of a single replica are a matter of the strategy.
        has_replicas = any(count > 1 for count in Counter(pod.revision for pod in pods).values())
        if not (has_replicas and any(pod.node for pod in pods)):
            continue
        for volume in get_field(objects.get(ref), ("spec", "template", "spec", "volumes")) or ():
            name = volume.get("persistentVolumeClaim", {}).get("claimName", "")
            modes = get_field(objects.get(Ref("PersistentVolumeClaim", ref.namespace, name)), ("spec", "accessModes"))
            if modes and EXCLUSIVE_MODES.keys() >= {*modes}:
                return SharedClaim(name, modes[0])
    return None


def _is_about_volume(cause: Cause) -> bool:
    if cause.reason is Reason.UNSCHEDULABLE:
        return not VOLUME_RULES.isdisjoint(cause.details)
    return cause.reason is Reason.VOLUME_ATTACHED


def find_failed_kinds(example: Counterexample) -> set[str]:
    """Return the kinds of what fails in a counterexample. A `Zone` fails with each `Node` in it."""
    return {write.target.kind for step in example.steps for write in step.writes if write.verb == "fail"}


def choose_hint(example: Counterexample, inputs: Inputs) -> str:
    """Return untested advice on the first cause that has some, or else on the property."""
    if claim := find_shared_claim(example, inputs):
        return f"make the claim {claim.name} ReadWriteMany, or use a StatefulSet with volumeClaimTemplates"
    for cause in example.causes:
        if cause.reason in BY_REASON:
            return BY_REASON[cause.reason]
    name = example.violation.property
    if name == "available" and "Node" in find_failed_kinds(example):
        return "allow several nodes and zones for the pods, and spread them over these"
    if example.sizes and name not in BY_PROPERTY:
        return f"narrow the range of the autoscaler, change the workload, or accept `{name}` for it"
    return BY_PROPERTY.get(name, f"change the workload so that this cannot happen, or accept `{name}` for it")
