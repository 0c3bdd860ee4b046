"""EndpointSlice: some of the addresses behind a service."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import addresses, checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, duplicate, invalid_value, required, too_many
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN, is_value, label_problems
from kubeproof.impl.apiserver.registry.service import PROTOCOLS
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

ADDRESS_TYPES = ("FQDN", "IPv4", "IPv6")
ENDPOINTS_MAX, ADDRESSES_MAX, PORTS_MAX, TOPOLOGY_MAX, HINTS_MAX = 1000, 100, 20_000, 16, 8


class EndpointSliceStrategy(Strategy):
    """Its generation counts all changes but those of annotations and the like: it has no `spec`."""

    keeps_generation = True

    def is_new_generation(self, value: Object, old: Object, subresource: str) -> bool:  # noqa: ARG002
        return _content(value) != _content(old)

    def default(self, value: Object) -> None:
        for port in value.get("ports") or ():
            fill(port, name="", protocol="TCP")

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        kind, endpoints = value.get("addressType") or "", value.get("endpoints") or []
        yield from checks.choice("addressType", kind, ADDRESS_TYPES)
        if old is not None:
            yield from checks.immutable("addressType", kind, old["addressType"])
            if endpoints == (old.get("endpoints") or []):
                endpoints = []  # only changed ones are validated again
        if len(endpoints) > ENDPOINTS_MAX:
            yield too_many("endpoints", len(endpoints), ENDPOINTS_MAX)
        else:
            for number, endpoint in enumerate(endpoints):
                yield from _endpoint(endpoint, kind, f"endpoints[{number}]")
        yield from _ports(value.get("ports") or [])


def _content(value: Object) -> Object:
    """Everything but the metadata, and the labels."""
    return value | {"metadata": value["metadata"].get("labels") or {}}


def _endpoint(endpoint: Object, kind: str, field: str) -> Iterator[Cause]:
    given, topology = endpoint.get("addresses") or [], endpoint.get("deprecatedTopology") or {}
    if not given:
        yield required(f"{field}.addresses", "must contain at least 1 address")
    elif len(given) > ADDRESSES_MAX:
        yield too_many(f"{field}.addresses", len(given), ADDRESSES_MAX)
    for number, address in enumerate(given):
        yield from _address(address, kind, f"{field}.addresses", number)
    for name, form in (("nodeName", SUBDOMAIN), ("hostname", LABEL)):
        if endpoint.get(name) is not None:
            yield from checks.formed(f"{field}.{name}", endpoint[name], form)
    if len(topology) > TOPOLOGY_MAX:
        yield too_many(f"{field}.deprecatedTopology", len(topology), TOPOLOGY_MAX)
    yield from label_problems(topology, f"{field}.deprecatedTopology")
    for name, others in (endpoint.get("hints") or {}).items():
        path = f"{field}.hints.{name}"
        if len(others or ()) > HINTS_MAX:
            yield too_many(path, len(others), HINTS_MAX)
            return
        names = [each.get("name") or "" for each in others or ()]
        for number, each in enumerate(names):
            if each in names[:number]:
                yield duplicate(f"{path}[{number}].name", each)
            if SUBDOMAIN.problem(each) if name == "forNodes" else not is_value(each):
                yield invalid_value(f"{path}[{number}].name", each, "must be the name of a node or zone")


def _address(address: str, kind: str, field: str, number: int) -> Iterator[Cause]:
    path = f"{field}[{number}]"
    if kind == "FQDN":
        name = address.removesuffix(".")
        if not name:
            yield required(path)
        elif name.count(".") < 1:
            yield invalid_value(path, address, "should be a domain with at least two segments separated by dots")
        else:
            yield from checks.formed(path, name, SUBDOMAIN)
    elif kind in ADDRESS_TYPES:
        yield from addresses.endpoint(path, address)
        if addresses.family(address) not in ("", kind):
            yield invalid_value(field, address, f"must be an {kind} address")


def _ports(ports: list[Object]) -> Iterator[Cause]:
    if len(ports) > PORTS_MAX:
        yield too_many("ports", len(ports), PORTS_MAX)
        return
    names = set()
    for number, port in enumerate(ports):
        path, name = f"ports[{number}]", port["name"]
        if name:
            yield from checks.formed(f"{path}.name", name, LABEL)
        if name in names:
            yield duplicate(f"{path}.name", name)
        names.add(name)
        yield from checks.supports(f"{path}.protocol", port["protocol"], PROTOCOLS)
        if port.get("appProtocol") is not None:
            yield from checks.qualified(f"{path}.appProtocol", port["appProtocol"])


ENDPOINT_SLICE = Kind("discovery.k8s.io", "v1", "EndpointSlice", "endpointslices", EndpointSliceStrategy())
