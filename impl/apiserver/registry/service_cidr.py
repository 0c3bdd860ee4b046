"""ServiceCIDR and IPAddress: the ranges of cluster IPs, and who has one (kubernetes, pkg/apis/networking).

They are validated and stored; the server allocates addresses without them.
"""

from collections.abc import Iterator

from kubeproof.impl.apiserver import addresses, checks
from kubeproof.impl.apiserver.errors import (
    Cause,
    invalid_value,
    required,
)
from kubeproof.impl.apiserver.names import (
    PATH_SEGMENT,
    SUBDOMAIN,
)
from kubeproof.impl.apiserver.strategy import METADATA, Kind, Object, Strategy

GROUP = "networking.k8s.io"


class ServiceCidrStrategy(Strategy):
    """A range of the other IP family may be added, and nothing else changes."""

    subresources = ("status",)
    kept_by_status = METADATA

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        ranges, before = value["spec"].get("cidrs", []), old["spec"].get("cidrs", []) if old else []
        if old and not len(before) <= len(ranges) <= 2:
            yield from checks.immutable("spec.cidrs", ranges, before)
        elif not ranges:
            yield required("spec.cidrs", "at least one CIDR required")
        elif len(ranges) > 2:
            yield invalid_value("spec.cidrs", ranges, "may only hold up to 2 values")
        else:
            for number, each in enumerate(ranges):
                field = f"spec.cidrs[{number}]"
                yield from checks.immutable(field, each, before[number]) if number < len(before) else addresses.cidr(field, each)
            if [addresses.family(each.partition("/")[0]) for each in ranges] in (["IPv4"] * 2, ["IPv6"] * 2):
                yield invalid_value("spec.cidrs", ranges, "may specify no more than one IP for each IP family")


class IpAddressStrategy(Strategy):
    """The name is the address, and its parent never changes."""

    name_format = PATH_SEGMENT

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        name, parent = value["metadata"].get("name"), value["spec"].get("parentRef")
        if old is not None:
            yield from checks.immutable("spec.parentRef", parent, old["spec"].get("parentRef"))
            return
        if name and name != str(addresses.parsed(name) or ""):
            yield invalid_value("metadata.name", name, "must be a valid IP address in canonical form")
        if parent is None:
            yield required("spec.parentRef")
            return
        for field, form in (
            ("group", SUBDOMAIN),
            ("resource", PATH_SEGMENT),
            ("name", PATH_SEGMENT),
            ("namespace", PATH_SEGMENT),
        ):
            if parent.get(field) or field in ("resource", "name"):
                yield from checks.named(f"spec.parentRef.{field}", parent.get(field), form)


SERVICE_CIDR = Kind(GROUP, "v1", "ServiceCIDR", "servicecidrs", ServiceCidrStrategy(), namespaced=False)
IP_ADDRESS = Kind(GROUP, "v1", "IPAddress", "ipaddresses", IpAddressStrategy(), namespaced=False, short_names=("ip",))
