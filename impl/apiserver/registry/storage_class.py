"""StorageClass: how volumes are made for claims."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, duplicate, invalid_value, required, too_long
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

RECLAIM_POLICIES = ("Delete", "Retain")
BINDING_MODES = ("Immediate", "WaitForFirstConsumer")
PARAMETERS_MAX, PARAMETERS_SIZE_MAX = 512, 256 * 1024


class StorageClassStrategy(Strategy):
    """Reject changes of the fields from which volumes are made."""

    returns_deleted = True

    def default(self, value: Object) -> None:
        fill(value, reclaimPolicy="Delete", volumeBindingMode="Immediate")

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        if old is not None:
            for name in ("parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"):
                yield from checks.immutable(name, value.get(name) or None, old.get(name) or None)
        if value.get("provisioner"):
            yield from checks.qualified("provisioner", value["provisioner"].lower())
        else:
            yield required("provisioner")
        parameters = value.get("parameters") or {}
        if len(parameters) > PARAMETERS_MAX:
            yield too_long("parameters", PARAMETERS_MAX)
        elif "" in parameters:
            yield invalid_value("parameters", "", "field can not be empty.")
        if sum(len(key) + len(text) for key, text in parameters.items()) > PARAMETERS_SIZE_MAX:
            yield too_long("parameters", PARAMETERS_SIZE_MAX)
        yield from checks.supports("reclaimPolicy", value["reclaimPolicy"] or None, RECLAIM_POLICIES)
        yield from checks.supports("volumeBindingMode", value["volumeBindingMode"], BINDING_MODES)
        yield from _validated_topologies(value.get("allowedTopologies") or [])


def _validated_topologies(terms: list[Object]) -> Iterator[Cause]:
    found: list[dict[str, set[str]]] = [{}]
    for number, term in enumerate(terms):
        keys: dict[str, set[str]] = {}
        for place, each in enumerate(term.get("matchLabelExpressions") or ()):
            path, key = f"allowedTopologies[{number}].matchLabelExpressions[{place}]", each.get("key", "")
            if not each.get("values"):
                yield required(f"{path}.values")
            yield from checks.unique(f"{path}.values[{{}}]", each.get("values") or ())
            yield from checks.qualified(f"{path}.key", key)
            if key in keys:
                yield duplicate(f"{path}.key", key)
            keys[key] = set(each.get("values") or ())
        if keys in found:
            yield duplicate(f"allowedTopologies[{number}].matchLabelExpressions", "")
        found.append(keys)


STORAGE_CLASS = Kind(
    "storage.k8s.io", "v1", "StorageClass", "storageclasses", StorageClassStrategy(), namespaced=False, short_names=("sc",)
)
