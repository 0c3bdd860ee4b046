"""The fields that take ambiguous addresses without StrictIPCIDRValidation (the callers of IsValidIPForLegacyField).

They are stored as they are written, and all other rules apply to what they mean: 0127.0.0.1 is still a loopback address.
"""

from collections.abc import Iterator
from copy import deepcopy

from kubeproof.impl.apiserver.addresses import normalize
from kubeproof.impl.apiserver.registry.service import SOURCE_RANGES
from kubeproof.impl.apiserver.releases.fields import Match, find_fields, find_pod_fields
from kubeproof.impl.apiserver.strategy import Object

FIELDS = {
    "endpoints": ("subsets.addresses|notReadyAddresses.ip",),
    "endpointslices.discovery.k8s.io": ("endpoints.addresses",),
    "ingresses.networking.k8s.io": ("status.loadBalancer.ingress.ip",),
    "networkpolicies.networking.k8s.io": ("spec.ingress|egress.from|to.ipBlock.cidr|except",),
    "services": ("spec.externalIPs", "status.loadBalancer.ingress.ip"),
}
POD_FIELDS = ("dnsConfig.nameservers", "hostAliases.ip")


def normalize_addresses(value: Object, resource: str) -> Object:
    """Return an object whose addresses are written as strict validation expects them. The given one is not changed."""
    if resource not in FIELDS and not any(_find_addresses(value, resource)):
        return value
    value = deepcopy(value)
    for field in _find_addresses(value, resource):
        if isinstance(field.value, list):
            field.value[:] = map(normalize, field.value)
        else:
            field.parent[field.name] = normalize(field.value)
    if resource == "services":
        _normalize_source_ranges(value)
    return value


def _find_addresses(value: Object, resource: str) -> Iterator[Match]:
    for pattern in FIELDS.get(resource, ()):
        yield from find_fields(value, pattern)
    for pattern in POD_FIELDS:
        yield from find_pod_fields(value, resource, pattern)


def _normalize_source_ranges(service: Object) -> None:
    """Unlike other addresses, these may be padded with spaces."""
    for field in find_fields(service, "spec.loadBalancerSourceRanges"):
        field.value[:] = [normalize(text.strip()) for text in field.value]
    annotations = service["metadata"].get("annotations") or {}
    if SOURCE_RANGES in annotations:
        annotations[SOURCE_RANGES] = ",".join(normalize(text.strip()) for text in annotations[SOURCE_RANGES].split(","))
