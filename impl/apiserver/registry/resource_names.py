"""Names of resources in quotas, limit ranges and the status of nodes, and their amounts (pkg/apis/core/helper)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.errors import Cause, invalid_value
from kubeproof.impl.apiserver.names import is_qualified, not_qualified
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry.pod_resources import name_problems

COMPUTE = ("cpu", "memory")
OF_PODS = frozenset({"pods", *COMPUTE, *[f"{kind}.{name}" for kind in ("requests", "limits") for name in COMPUTE]})
COUNTED = frozenset(
    {
        "configmaps",
        "persistentvolumeclaims",
        "pods",
        "replicationcontrollers",
        "resourcequotas",
        "secrets",
        "services",
        "services.loadbalancers",
        "services.nodeports",
    }
)
"""Resources of which there is a whole number."""
QUOTAS = COUNTED | OF_PODS | {"requests.storage", "ephemeral-storage", "requests.ephemeral-storage", "limits.ephemeral-storage"}
HUGE_PAGES = ("hugepages-", "requests.hugepages-")


def is_of_quota(name: str) -> bool:
    """Whether quotas support the resource without a prefix."""
    return name in QUOTAS or name.startswith(HUGE_PAGES)


def of_quota(name: str, field: str) -> Iterator[Cause]:
    """A resource that a quota may limit."""
    if not is_qualified(name):
        yield not_qualified(field, name)
    elif "/" not in name and not is_of_quota(name):
        yield invalid_value(field, name, "must be a standard resource for quota")


def of_limit(kind: str, name: str, field: str) -> Iterator[Cause]:
    """A resource that a limit range may limit, for this type of objects."""
    if kind in ("Container", "Pod"):
        yield from name_problems(name, field)
    elif not is_qualified(name):
        yield not_qualified(field, name)
    elif "/" not in name and name != "storage" and not is_of_quota(name):
        yield invalid_value(field, name, "must be a standard resource type or fully qualified")


def amount(name: str, value: str, field: str) -> Iterator[Cause]:
    """An amount is not negative, and an integer where things are counted."""
    quantity = parse(value)
    if quantity.nanos < 0:
        yield invalid_value(field, value, "must be greater than or equal to 0")
    is_counted = name in COUNTED or ("/" in name and "kubernetes.io/" not in name and not name.startswith("requests."))
    if is_counted and not quantity.is_whole:
        yield invalid_value(field, value, "must be an integer")
