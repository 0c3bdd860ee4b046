"""RuntimeClass: the container runtime of pods, what it costs, and the nodes that have it (kubernetes, pkg/apis/node)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.errors import (
    Cause,
)
from kubeproof.impl.apiserver.names import (
    LABEL,
    label_problems,
)
from kubeproof.impl.apiserver.registry import pod_resources
from kubeproof.impl.apiserver.registry.pod_scheduling import toleration_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy


class RuntimeClassStrategy(Strategy):
    """The handler never changes."""

    updates_without_version = False
    creates_by_put = True
    needs_finalizer_domains = False

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        yield from checks.named("handler", value["handler"], LABEL)
        if old is not None:
            yield from checks.immutable("handler", value["handler"], old["handler"])
        yield from pod_resources.problems({"limits": value.get("overhead", {}).get("podFixed", {})}, "overhead")
        scheduling = value.get("scheduling", {})
        yield from label_problems(scheduling.get("nodeSelector", {}), "scheduling.nodeSelector")
        tolerations = scheduling.get("tolerations", [])
        yield from toleration_problems(tolerations, "scheduling.tolerations")
        yield from checks.unique("scheduling.tolerations[{}]", [each | {"tolerationSeconds": 0} for each in tolerations])


RUNTIME_CLASS = Kind("node.k8s.io", "v1", "RuntimeClass", "runtimeclasses", RuntimeClassStrategy(), namespaced=False)
