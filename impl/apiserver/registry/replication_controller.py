"""ReplicationController: a number of equal pods. ReplicaSet has replaced it."""

from collections.abc import Iterator, Mapping
from types import MappingProxyType

from kubeproof.impl.apiserver.checks import at_least
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, required
from kubeproof.impl.apiserver.registry import pod_template
from kubeproof.impl.apiserver.registry.replica_set import COUNTS, ReplicaSetStrategy
from kubeproof.impl.apiserver.strategy import Kind, Object


class ReplicationControllerStrategy(ReplicaSetStrategy):
    """The selector has labels only, which may change. It and the labels of the controller come from the template."""

    default_propagation = "Orphan"
    empty = MappingProxyType({})

    def default(self, value: Object) -> None:
        spec = value["spec"]
        fill(spec, replicas=1)
        if "template" not in spec:
            return
        pod_template.default(spec["template"])
        if labels := spec["template"]["metadata"].get("labels"):
            spec["selector"] = spec.get("selector") or dict(labels)
            value["metadata"]["labels"] = value["metadata"].get("labels") or dict(labels)

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            yield from pod_template.count_problems(value["status"], old, COUNTS, "replicas")
            return
        spec = value["spec"]
        selector, template = spec.get("selector"), spec.get("template")
        for name in ("replicas", "minReadySeconds"):
            yield from at_least(f"spec.{name}", spec.get(name))
        if not selector:
            yield required("spec.selector")
        if template is None:
            yield required("spec.template")
            return
        yield from pod_template.unselected_problems(template, {"matchLabels": selector or {}})
        yield from pod_template.problems(template, "spec.template")
        yield from pod_template.lasting_problems(template, "ReplicationController")

    def fields(self, value: Object) -> Mapping[str, str]:
        return {**super().fields(value), "status.replicas": str((value.get("status") or {}).get("replicas") or 0)}


REPLICATION_CONTROLLER = Kind(
    "",
    "v1",
    "ReplicationController",
    "replicationcontrollers",
    ReplicationControllerStrategy(),
    short_names=("rc",),
    categories=("all",),
)
