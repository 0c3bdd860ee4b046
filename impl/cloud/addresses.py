"""The addresses of a node, from those of its instance and its kubelet's `--node-ip` (k8s.io/cloud-provider, node/helpers)."""

from collections.abc import Sequence
from ipaddress import IPv4Address, IPv6Address

from kubeproof.impl.apiserver.addresses import normalize, parsed
from kubeproof.impl.client.controller import Failed, sent
from kubeproof.impl.client.requests import NODES, Object, patch_by_name
from kubeproof.impl.cloud.resources import Address, Instance
from kubeproof.impl.cloud.steps import CloudWork

PROVIDED = "alpha.kubernetes.io/provided-node-ip"


def write_addresses(node: Object, instance: Instance) -> CloudWork:
    """Correct the addresses of a node. It keeps its host name if the instance has none (updateNodeAddress)."""
    found = instance.list_addresses()
    if not found:
        return
    shown = read_addresses(node)
    if "Hostname" not in dict(found):
        found += tuple(address for address in shown if address.type == "Hostname")
    wanted = select_addresses(node, found)
    # Only the last address of each type is compared. So a node with two of one type gets an empty patch in each pass.
    if len(wanted) == len(shown) and {*wanted} <= dict(shown).items():
        return
    listed = [address._asdict() for address in wanted] + ([{"$patch": "replace"}] if shown else [])
    change = {} if wanted == shown else {"status": {"addresses": listed}}
    yield from sent(patch_by_name(f"{NODES.path('', node['metadata']['name'])}/status", change))


def read_addresses(node: Object) -> tuple[Address, ...]:
    """Return the addresses in the status of a node."""
    return tuple(Address(each["type"], each["address"]) for each in node["status"].get("addresses") or ())


def select_addresses(node: Object, found: Sequence[Address]) -> tuple[Address, ...]:
    """Put the addresses that the kubelet has provided first, and omit others of their types. Raises Failed if one is missing."""
    provided = (node["metadata"].get("annotations") or {}).get(PROVIDED)
    if provided is None:
        return tuple(found)
    ips = [*map(_parse_ip, provided.split(","))]
    if len({ip.version for ip in ips if ip}) < len(ips):
        raise Failed(f"{PROVIDED} needs at most one IP address of each family")
    chosen: list[Address] = []
    for ip in ips:
        matching = [address for address in found if _parse_ip(address.address) == ip]
        if not matching:
            raise Failed(f"the instance lacks the provided address {ip}")
        chosen += matching
    return *chosen, *[address for address in found if address.type not in dict(chosen)]


def _parse_ip(text: str) -> IPv4Address | IPv6Address | None:
    return parsed(normalize(text))
