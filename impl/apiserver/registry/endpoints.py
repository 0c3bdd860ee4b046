"""Endpoints: the addresses behind a service, as one object. EndpointSlices have replaced it."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import addresses, checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, required
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN
from kubeproof.impl.apiserver.registry.service import PROTOCOLS
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy


class EndpointsStrategy(Strategy):
    """Subsets stay as they are given."""

    deprecation = "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"
    creates_by_put = True

    def default(self, value: Object) -> None:
        for subset in value.get("subsets") or ():
            for port in subset.get("ports") or ():
                fill(port, protocol="TCP")

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        for number, subset in enumerate(value.get("subsets") or ()):
            path = f"subsets[{number}]"
            if not subset.get("addresses") and not subset.get("notReadyAddresses"):
                yield required(path, "must specify `addresses` or `notReadyAddresses`")
            for name in ("addresses", "notReadyAddresses"):
                for place, address in enumerate(subset.get(name) or ()):
                    yield from _validated_address(address, f"{path}.{name}[{place}]")
            ports = subset.get("ports") or ()
            for place, port in enumerate(ports):
                yield from _validated_port(port, f"{path}.ports[{place}]", needs_name=len(ports) > 1)


def _validated_address(address: Object, path: str) -> Iterator[Cause]:
    yield from addresses.endpoint(f"{path}.ip", address.get("ip", ""))
    if address.get("hostname"):
        yield from checks.named(f"{path}.hostname", address["hostname"], LABEL)
    if address.get("nodeName") is not None:
        yield from checks.formed(f"{path}.nodeName", address["nodeName"], SUBDOMAIN)


def _validated_port(port: Object, path: str, *, needs_name: bool) -> Iterator[Cause]:
    if needs_name or port.get("name"):
        yield from checks.named(f"{path}.name", port.get("name"), LABEL)
    yield from checks.between(f"{path}.port", port.get("port", 0), 1, 65535)
    yield from checks.choice(f"{path}.protocol", port["protocol"], PROTOCOLS)
    if port.get("appProtocol") is not None:
        yield from checks.qualified(f"{path}.appProtocol", port["appProtocol"])


ENDPOINTS = Kind("", "v1", "Endpoints", "endpoints", EndpointsStrategy(), short_names=("ep",))
