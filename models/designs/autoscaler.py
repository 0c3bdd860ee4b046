"""A HorizontalPodAutoscaler (HPA) sets the replicas of a Deployment (pkg/controller/podautoscaler).

A design has no numbers. So this one knows zero replicas, and a range of one number, but neither metrics nor other ranges.
It omits the feature gate HPAScaleToZero.
"""

from kubeproof.models.typed_store import Design, Name

design = Design("autoscaler", sender="system:serviceaccount:kube-system:horizontal-pod-autoscaler")
Count = design.value("Count")

Target = design.kind("Target", users=["create", "delete"], resource="deployments.apps")
Target.field("replicas", Count, "spec.replicas", users=["create", "update"], required=True)

Scaler = design.kind("Scaler", users=["create", "delete"], resource="horizontalpodautoscalers.autoscaling")
Scaler.field("target", Name, "spec.scaleTargetRef.name", users=["create", "update"], required=True)
Scaler.field("least", Count, "spec.minReplicas", users=["create", "update"], required=True)
Scaler.field("most", Count, "spec.maxReplicas", users=["create", "update"], required=True)


def allows(scaler, replicas):
    return (scaler.least == scaler.most) >> (replicas == scaler.most)


def decide(do):
    scaler = do.get(Scaler)
    target = do.get(Target, name=scaler.target, live=True, where=lambda target: target.replicas != "0")
    wanted = do.any(Count)
    do.require(allows(scaler, wanted) & (wanted != "0") & (wanted != target.replicas))
    return target, wanted


@design.controller(polls=True)
def scale(do):
    """Write a number within the range, unless zero replicas have disabled the scaling."""
    target, wanted = decide(do)
    do.update(target, replicas=wanted)


@design.controller(polls=True)
def retry(do):
    """After a conflict, read the scale again, and write the same number."""
    target, wanted = decide(do)
    do.update(do.get(Target, name=target.name, live=True), replicas=wanted)


@design.on_update
def scaled_within_some_range(old: Target, new: Target):
    """A workload is scaled only to a number that one of its HPAs has allowed."""
    return Scaler.past.exists(target=old.name, where=lambda scaler: allows(scaler, new.replicas))


@design.hazard(
    when=["stale-cache"],
    cause="After a conflict, the controller writes its number again without deciding anew.",
    advice="Delete the HPA before you scale its target to zero, and check the replicas afterwards.",
)
@design.on_update
def zero_replicas_stay(old: Target, new: Target):
    """A workload that its user has scaled to zero stays there."""
    return (old.replicas == "0") >> (new.replicas == "0")


@design.goal(proven=False)
def target_is_in_range(target: Target):
    """A workload that is not scaled to zero has a number that one of its HPAs allows."""
    is_scaled = Scaler.exists(target=target.name) & (target.replicas != "0")
    return is_scaled >> Scaler.exists(target=target.name, where=lambda scaler: allows(scaler, target.replicas))
