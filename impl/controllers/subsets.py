"""The canonical form of the subsets of Endpoints that users write (pkg/api/v1/endpoints/util.go, RepackSubsets).

Users may list an address or a port in several subsets, and even contradict themselves. The API server stores that as it is, and
the mirroring controller regroups it.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable
from typing import NamedTuple

from kubeproof.impl.client.requests import Object

AddressKey = tuple[str, str]
"""The IP of an address, and the uid of its target."""


class Subset(NamedTuple):
    """Ports that have the same addresses. Each address comes with its readiness, and the ready ones come first."""

    ports: list[Object]
    addresses: list[tuple[Object, bool]]


def repack_subsets(subsets: Iterable[Object]) -> list[Subset]:
    """Group ports by their addresses.

    The first mention of an address gives it its hostname, node and target. It is ready for a port only if all mentions agree.
    """
    addresses: dict[AddressKey, Object] = {}
    ports: dict[Hashable, Object] = {}
    readiness: defaultdict[Hashable, dict[AddressKey, bool]] = defaultdict(dict)
    for subset in subsets:
        for port in subset.get("ports") or [{}]:
            # Go compares `appProtocol` as a pointer, so a port that has one equals no other.
            port_key = len(ports) if "appProtocol" in port else frozenset(port.items())
            ports[port_key] = port
            for field, is_ready in (("addresses", True), ("notReadyAddresses", False)):
                for address in subset.get(field) or ():
                    key = address["ip"], (address.get("targetRef") or {}).get("uid", "")
                    addresses.setdefault(key, address)
                    readiness[port_key][key] = is_ready and readiness[port_key].get(key, True)
    repacked: dict[Hashable, Subset] = {}
    for identity, members in readiness.items():
        ordered = tuple(sorted(members.items(), key=lambda member: (not member[1], member[0])))
        group = repacked.setdefault(ordered, Subset([], [(addresses[key], is_ready) for key, is_ready in ordered]))
        if ports[identity]:
            group.ports.append(ports[identity])
    return [*repacked.values()]
