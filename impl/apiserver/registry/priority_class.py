"""PriorityClass: a name for a number. Pods get the number when they are created."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

PREEMPTION_POLICIES = ("Never", "PreemptLowerPriority")
MOST = 1_000_000_000
SYSTEM = {"system-cluster-critical": 2 * MOST, "system-node-critical": 2 * MOST + 1000}
"""The classes of the cluster's own components, whose numbers are above those of all others."""


class PriorityClassStrategy(Strategy):
    """Only the description and `globalDefault` may change."""

    keeps_generation = True

    def default(self, value: Object) -> None:
        fill(value, preemptionPolicy="PreemptLowerPriority")

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        name, number = value["metadata"].get("name", ""), value["value"]
        if old is not None:
            if number != old["value"]:
                yield forbidden_field("value", "may not be changed in an update.")
            yield from checks.immutable("preemptionPolicy", value["preemptionPolicy"], old["preemptionPolicy"])
            return
        if name.startswith("system-"):
            if SYSTEM.get(name) != number or value.get("globalDefault"):
                yield forbidden_field(
                    "metadata.name", f"names with 'system-' are reserved: {name} is not a system priority class"
                )
        elif number > MOST:
            yield forbidden_field("value", f"maximum allowed value of a user defined priority is {MOST}")
        yield from checks.choice("preemptionPolicy", value["preemptionPolicy"], PREEMPTION_POLICIES)


PRIORITY_CLASS = Kind(
    "scheduling.k8s.io", "v1", "PriorityClass", "priorityclasses", PriorityClassStrategy(), namespaced=False, short_names=("pc",)
)
