"""APIService: a version of a group that another server provides (kube-aggregator). Nothing is forwarded to it."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import (
    Cause,
    invalid_value,
    required,
)
from kubeproof.impl.apiserver.names import (
    LABEL_1035,
    PATH_SEGMENT,
    SUBDOMAIN,
)
from kubeproof.impl.apiserver.strategy import METADATA, Kind, Object, Strategy

LOCAL = {"type": "Available", "status": "True", "reason": "Local", "message": "Local APIServices are always available"}


class ApiServiceStrategy(Strategy):
    """The name is the version and the group."""

    name_format = PATH_SEGMENT
    subresources = ("status",)
    kept_by_status = METADATA
    needs_finalizer_domains = False
    updates_without_version = False

    def default(self, value: Object) -> None:
        if "service" in value["spec"]:
            fill(value["spec"]["service"], port=443)

    def prepare_for_create(self, value: Object) -> None:
        super().prepare_for_create(value)
        # The API server itself serves a group without a service, so no probe is awaited (pkg/registry/apiservice/strategy.go).
        if "service" not in value["spec"]:
            value["status"] = {"conditions": [LOCAL | {"lastTransitionTime": value["metadata"]["creationTimestamp"]}]}

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        if subresource == "status":
            for number, each in enumerate(value["status"].get("conditions", ())):
                yield from checks.supports(f"status.conditions[{number}].status", each["status"], ("True", "False", "Unknown"))
            return
        spec, name = value["spec"], value["metadata"].get("name")
        group, version = spec.get("group", ""), spec.get("version", "")
        if name and name != f"{version}.{group}":
            yield invalid_value("metadata.name", name, f'must be `spec.version+"."+spec.group`: "{version}.{group}"')
        if group or version != "v1":
            yield from checks.named("spec.group", group, SUBDOMAIN)
        yield from checks.formed("spec.version", version, LABEL_1035)
        yield from checks.between("spec.groupPriorityMinimum", spec["groupPriorityMinimum"], 1, 20_000)
        yield from checks.between("spec.versionPriority", spec["versionPriority"], 1, 1000)
        yield from _connection(spec)


def _connection(spec: Object) -> Iterator[Cause]:
    if "service" not in spec:
        for name in ("caBundle", "insecureSkipTLSVerify"):
            if spec.get(name):
                yield invalid_value(f"spec.{name}", spec[name], f"local APIServices may not have {name}")
        return
    yield from (required(f"spec.service.{name}") for name in ("namespace", "name") if not spec["service"].get(name))
    yield from checks.port("spec.service.port", spec["service"]["port"])
    if spec.get("insecureSkipTLSVerify") and spec.get("caBundle"):
        yield invalid_value("spec.insecureSkipTLSVerify", True, "may not be true if caBundle is present")


API_SERVICE = Kind(
    "apiregistration.k8s.io", "v1", "APIService", "apiservices", ApiServiceStrategy(), False, categories=("api-extensions",)
)
