"""NetworkPolicy: which pods may talk to which."""

from collections.abc import Iterator
from ipaddress import ip_network

from kubeproof.impl.apiserver import addresses, checks, label_selectors
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.registry.service import PROTOCOLS
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

PEERS = {"ingress": "from", "egress": "to"}
TYPES = ("Egress", "Ingress")


class NetworkPolicyStrategy(Strategy):
    """A policy without types is one for incoming traffic, and for outgoing traffic if it has rules about it."""

    keeps_generation = True

    def default(self, value: Object) -> None:
        spec = value["spec"]
        for direction in PEERS:
            for rule in spec.get(direction) or ():
                for port in rule.get("ports") or ():
                    fill(port, protocol="TCP")
        if not spec.get("policyTypes"):
            spec["policyTypes"] = ["Ingress", "Egress"] if spec.get("egress") else ["Ingress"]

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec = value["spec"]
        yield from label_selectors.problems(spec["podSelector"], "spec.podSelector")
        for direction, peers in PEERS.items():
            for number, rule in enumerate(spec.get(direction) or ()):
                path = f"spec.{direction}[{number}]"
                for place, port in enumerate(rule.get("ports") or ()):
                    yield from _validated_port(port, f"{path}.ports[{place}]")
                for place, peer in enumerate(rule.get(peers) or ()):
                    yield from _validated_peer(peer, f"{path}.{peers}[{place}]")
        if len(spec["policyTypes"]) > len(TYPES):
            yield invalid_value("spec.policyTypes", spec["policyTypes"], "may not specify more than two policyTypes")
            return
        for number, each in enumerate(spec["policyTypes"]):
            yield from checks.supports(f"spec.policyTypes[{number}]", each, TYPES)


def _validated_port(port: Object, path: str) -> Iterator[Cause]:
    yield from checks.supports(f"{path}.protocol", port["protocol"], PROTOCOLS)
    first, last = port.get("port"), port.get("endPort")
    if first is not None:
        yield from checks.port(f"{path}.port", first)
    if last is None:
        return
    if not isinstance(first, int):
        yield invalid_value(f"{path}.endPort", last, "may not be specified without a numeric `port`")
        return
    if last < first:
        yield invalid_value(f"{path}.endPort", last, "must be greater than or equal to `port`")
    yield from checks.between(f"{path}.endPort", last, 1, 65535)


def _validated_peer(peer: Object, path: str) -> Iterator[Cause]:
    selectors = [name for name in ("podSelector", "namespaceSelector") if peer.get(name) is not None]
    for name in selectors:
        yield from label_selectors.problems(peer[name], f"{path}.{name}")
    block = peer.get("ipBlock")
    if block is not None:
        yield from _validated_block(block, f"{path}.ipBlock")
        if selectors:
            yield forbidden_field(path, "may not specify both ipBlock and another peer")
    elif not selectors:
        yield required(path, "must specify a peer")


def _validated_block(block: Object, path: str) -> Iterator[Cause]:
    cidr = block.get("cidr", "")
    if not cidr:
        yield required(f"{path}.cidr")
        return
    causes = list(addresses.cidr(f"{path}.cidr", cidr))
    if causes:
        yield from causes
        return
    network = ip_network(cidr, strict=False)
    for number, text in enumerate(block.get("except") or ()):
        causes = list(addresses.cidr(f"{path}.except[{number}]", text))
        yield from causes
        if causes:
            continue
        hole = ip_network(text, strict=False)
        if hole.network_address not in network or hole.prefixlen <= network.prefixlen:
            yield invalid_value(f"{path}.except[{number}]", text, "must be a strict subset of `cidr`")


NETWORK_POLICY = Kind(
    "networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies", NetworkPolicyStrategy(), short_names=("netpol",)
)
