"""ReplicaSet: a number of equal pods."""

from collections.abc import Iterator
from types import MappingProxyType

from kubeproof.impl.apiserver.checks import at_least, immutable
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause
from kubeproof.impl.apiserver.registry import pod_template
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

COUNTS = ("replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas")


class ReplicaSetStrategy(Strategy):
    """The status has the number of pods, also if it is 0."""

    keeps_generation = True
    empty = MappingProxyType({"spec": {"replicas": 0}})
    subresources = ("status",)
    actions = ("scale",)

    def default(self, value: Object) -> None:
        spec = value["spec"]
        pod_template.default(spec["template"])
        fill(spec, replicas=1)

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            yield from pod_template.count_problems(value["status"], old, COUNTS, "replicas")
            return
        spec = value["spec"]
        yield from pod_template.selected_problems(spec, "ReplicaSet")
        for name in ("replicas", "minReadySeconds"):
            yield from at_least(f"spec.{name}", spec.get(name))
        if old is not None:
            yield from immutable("spec.selector", spec.get("selector"), old["spec"].get("selector"))


REPLICA_SET = Kind("apps", "v1", "ReplicaSet", "replicasets", ReplicaSetStrategy(), short_names=("rs",), categories=("all",))
