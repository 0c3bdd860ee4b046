"""Makes the warnings for default rollouts that exceed a PodDisruptionBudget (default_rollouts.py).

The search finds them, and they then join the risks of the input, which a user can forbid or accept.
"""

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits, is_built_in
from kubeproof.conformance.manifests.model.cluster.workloads import REPLICAS_MAX
from kubeproof.conformance.manifests.model.default_rollouts import exceeds_by_default
from kubeproof.conformance.manifests.outcomes import Loss, Outcome
from kubeproof.conformance.manifests.planning.sizes import DEFAULT_UNAVAILABLE
from kubeproof.conformance.manifests.reading.accepted import ROLLOUT_OVER_BUDGET
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.review.risks import Effect, Risk, locate
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of


def list_excess_risks(outcomes: Sequence[Outcome], inputs: Inputs, *, only_new: bool) -> Iterator[Risk]:
    """Yield a risk for each budget with an excess that the user has not accepted. With `only_new`, it has to be new."""
    found: dict[Ref, Loss] = {}
    for outcome in outcomes:
        for loss in outcome.losses:
            if loss.rolling and not _is_accepted(loss, outcome.event, inputs):
                found.setdefault(loss.subject, loss)
    for loss in found.values():
        if not (only_new and _is_deployed(loss, inputs.old or ())):
            yield _make_risk(loss, inputs)


def _is_accepted(loss: Loss, event: str, inputs: Inputs) -> bool:
    """Whoever accepts that a budget is broken accepts its excess, too."""
    refs = [loss.subject, *loss.rolling]
    return any(inputs.find_acceptance_reason(name, event, refs) for name in (ROLLOUT_OVER_BUDGET, loss.property))


def _is_deployed(loss: Loss, deployed: Sequence[Json]) -> bool:
    """Whether the same workloads exceed the same budget in the deployed version, at some size that they may have there."""
    objects = {make_ref(value): value for value in deployed}
    if loss.subject not in objects:
        return False
    ranges = _find_selected_ranges(loss.subject, objects)
    if not ranges.keys() >= {*loss.rolling}:
        return False
    widest = min(max(most - least for least, most in ranges.values()), REPLICAS_MAX)
    for added in range(widest + 1):
        sizes = {ref: min(least + added, most) for ref, (least, most) in ranges.items()}
        rolling = [(objects[ref], sizes[ref]) for ref in loss.rolling]
        others = sum(size for ref, size in sizes.items() if ref not in loss.rolling)
        if exceeds_by_default(objects[loss.subject]["spec"], rolling, others):
            return True
    return False


def _find_selected_ranges(budget: Ref, objects: Mapping[Ref, Json]) -> dict[Ref, tuple[int, int]]:
    """Return the fewest and the most replicas of each Deployment and StatefulSet whose pods a budget selects."""
    selector = selector_of(objects[budget]["spec"].get("selector"))
    limits = find_autoscaler_limits(objects.values())
    ranges = {}
    for ref, value in objects.items():
        if ref.kind in ("Deployment", "StatefulSet") and ref.namespace == budget.namespace and is_built_in(value):
            spec = value["spec"]
            if selector.matches(spec["template"].get("metadata", {}).get("labels") or {}):
                ranges[ref] = limits.get(ref, (spec["replicas"], spec["replicas"]))
    return ranges


def _make_risk(loss: Loss, inputs: Inputs) -> Risk:
    budget = loss.subject
    workload = loss.rolling[0]
    [spec] = [value["spec"] for value in inputs.objects if make_ref(value) == budget]
    limit = "minAvailable" if spec.get("maxUnavailable") is None else "maxUnavailable"
    return Risk(
        workload,
        locate(inputs.origins.get(workload)),
        f"{budget} {loss.reason}, because Kubernetes does not limit rollouts by budgets",
        ROLLOUT_OVER_BUDGET,
        Effect.WARNING,
        properties=(loss.property,),
        events=("rollout",),
        target=budget,
        accepted_as=ROLLOUT_OVER_BUDGET,
        fix=(
            f"set maxUnavailable: {DEFAULT_UNAVAILABLE} in {budget} if you can spare that many pods, "
            "or else roll out with maxUnavailable: 0 and a maxSurge"
        ),
        related=locate(inputs.origins.get(budget), "spec", limit),
    )
