"""Warns of a Deployment whose strategy takes down the only pod of a Service, although the rollout could wait for the new one.

The outage of a single pod is otherwise tolerated, since a drain or a failure cannot avoid it. A rollout can, with
`maxUnavailable: 0`, but then it never ends unless two pods can run together. So there is no warning if anything may keep a second
pod from starting, nor if the user has ruled that pod out, with `Recreate` or `maxSurge: 0`.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits, is_built_in
from kubeproof.conformance.manifests.model.cluster.routes import selects
from kubeproof.conformance.manifests.outcomes import Outcome
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.review.fields.rows import list_ports
from kubeproof.conformance.manifests.review.risks import Effect, Risk, locate
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.controllers.limits import pods_of_limit

AVAILABLE = "available"
ROLLOUTS = ("rollout", "next_rollout")
PRIVATE_VOLUMES = frozenset(("configMap", "secret", "projected", "downwardAPI", "emptyDir", "ephemeral", "image"))
"""The kinds of volumes of which each pod has its own."""


def list_needless_outages(outcomes: Sequence[Outcome], inputs: Inputs, *, only_new: bool) -> Iterator[Risk]:
    """Yield a warning for each such Deployment, unless the user accepts the outage.

    With `only_new`, it has to be a new Deployment. That another one starts to have an outage is a violation (new_outages.py).
    """
    skipped = {stand_in.ref for stand_in in inputs.stand_ins}
    if only_new:
        skipped.update(map(make_ref, inputs.old or ()))
    for outcome in outcomes:
        if outcome.event not in ROLLOUTS:
            continue
        skipped.update(ref for example in outcome.counterexamples for ref in example.workloads)
        for service, workload in _list_backends(outcome.outages, inputs.objects):
            ref = make_ref(workload)
            if ref in skipped or not _deletes_early(workload, inputs.objects) or _may_exclude_second(workload, inputs.objects):
                continue
            if not inputs.find_acceptance_reason(AVAILABLE, outcome.event, [ref, service]):
                skipped.add(ref)
                yield _make_risk(ref, service, inputs)


def _list_backends(services: Sequence[Ref], objects: Sequence[Json]) -> Iterator[tuple[Ref, Json]]:
    """Yield some Services with each Deployment that they select."""
    deployments = [value for value in objects if value["kind"] == "Deployment" and is_built_in(value)]
    for service in objects:
        if (ref := make_ref(service)) in services:
            yield from [(ref, each) for each in deployments if selects(service, each)]


def _deletes_early(deployment: Json, objects: Sequence[Json]) -> bool:
    """Whether a Deployment may have a single pod, and its strategy allows both a second one and none."""
    spec = deployment["spec"]
    least, _ = find_autoscaler_limits(objects).get(make_ref(deployment), (spec["replicas"], 0))
    limits = get_mapping(spec, "strategy", "rollingUpdate")
    surge = pods_of_limit(limits.get("maxSurge"), 1, rounds_up=True)
    unavailable = pods_of_limit(limits.get("maxUnavailable"), 1, rounds_up=False)
    return least == 1 and surge > 0 and unavailable > 0


def _may_exclude_second(deployment: Json, objects: Sequence[Json]) -> bool:
    """Whether a second pod may have to wait until the first is gone."""
    pod = deployment["spec"]["template"]["spec"]
    namespace = make_ref(deployment).namespace
    return bool(
        any(PRIVATE_VOLUMES.isdisjoint(volume) for volume in pod.get("volumes", ()))
        or pod.get("hostNetwork")
        or any(port.get("hostPort") for port in list_ports(pod))
        or pod.get("resourceClaims")
        or get_mapping(pod, "affinity", "podAntiAffinity").get("requiredDuringSchedulingIgnoredDuringExecution")
        or any(each.get("whenUnsatisfiable") == "DoNotSchedule" for each in pod.get("topologySpreadConstraints", ()))
        or any(value["kind"] == "ResourceQuota" and make_ref(value).namespace == namespace for value in objects)
    )


def _make_risk(deployment: Ref, service: Ref, inputs: Inputs) -> Risk:
    return Risk(
        deployment,
        locate(inputs.origins.get(deployment), "spec", "strategy", "rollingUpdate", "maxUnavailable"),
        f"a rollout deletes its only pod before the new one is ready, so {service} is down in each release",
        "needless outage",
        Effect.WARNING,
        properties=(AVAILABLE,),
        events=ROLLOUTS,
        target=service,
        accepted_as=AVAILABLE,
        fix="set maxUnavailable: 0, if the cluster has room for a second pod",
    )
