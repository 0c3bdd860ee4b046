"""PodDisruptionBudget: how many pods of an application may be evicted at once."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import label_selectors
from kubeproof.impl.apiserver.checks import amount_or_percentage, at_least, at_most_all, conditions, supports
from kubeproof.impl.apiserver.errors import Cause, invalid_value
from kubeproof.impl.apiserver.names import PATH_SEGMENT
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

COUNTS = ("currentHealthy", "desiredHealthy", "disruptionsAllowed", "expectedPods")
POLICIES = ("AlwaysAllow", "IfHealthyBudget")
CONDITION = "DisruptionAllowed"


class PodDisruptionBudgetStrategy(Strategy):
    """Only who has seen the present state may change a budget."""

    name_format = PATH_SEGMENT
    keeps_generation = True
    updates_without_version = False
    subresources = ("status",)

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        if subresource == "status":
            yield from conditions("status.conditions", value["status"].get("conditions"))
            for name in COUNTS:
                yield from at_least(f"status.{name}", value["status"].get(name))
            return
        spec = value["spec"]
        amounts = {name: spec[name] for name in ("minAvailable", "maxUnavailable") if spec.get(name) is not None}
        if len(amounts) > 1:
            yield invalid_value("spec", spec, "minAvailable and maxUnavailable cannot be both set")
        for name, amount in amounts.items():
            yield from amount_or_percentage(f"spec.{name}", amount)
            yield from at_most_all(f"spec.{name}", amount)
        yield from label_selectors.problems(spec.get("selector"), "spec.selector")
        yield from supports("spec.unhealthyPodEvictionPolicy", spec.get("unhealthyPodEvictionPolicy"), POLICIES)


def set_allowance(budget: Object, allowed: int, now: str) -> None:
    """Change how many evictions the budget still allows. The condition follows when there are none left."""
    status = budget["status"]
    status["disruptionsAllowed"] = allowed
    if allowed:
        return
    condition = {
        "type": CONDITION,
        "status": "False",
        "reason": "InsufficientPods",
        "message": "",
        "observedGeneration": status.get("observedGeneration") or 0,
        "lastTransitionTime": now,
    }
    others = []
    for old in status.get("conditions") or ():
        if old["type"] != CONDITION:
            others.append(old)
        elif old["status"] == condition["status"]:
            condition["lastTransitionTime"] = old["lastTransitionTime"]
    status["conditions"] = [*others, condition]


POD_DISRUPTION_BUDGET = Kind(
    "policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets", PodDisruptionBudgetStrategy(), short_names=("pdb",)
)
