"""The resources of a cloud, as immutable values: machines, routes, load balancers and disks."""

from bisect import bisect_left
from typing import NamedTuple


class Address(NamedTuple):
    """An address of an instance, with a type such as InternalIP."""

    type: str
    address: str


class Instance(NamedTuple):
    """A virtual machine. `name` is that of its node."""

    name: str
    provider_id: str
    type: str = ""
    zone: str = ""
    region: str = ""
    address: str = ""
    is_shut_down: bool = False
    labels: tuple[tuple[str, str], ...] = ()
    addresses: tuple[Address, ...] | None = None
    """All its addresses, unless they are just its name and its internal `address`."""

    def list_addresses(self) -> tuple[Address, ...]:
        """Return the addresses that the provider reports."""
        if self.addresses is not None:
            return self.addresses
        return (Address("Hostname", self.name), Address("InternalIP", self.address)) if self.address else ()


class Route(NamedTuple):
    """Packets to `cidr` go to a node."""

    cidr: str
    node: str
    name: str
    is_blackhole: bool = False


class Balancer(NamedTuple):
    """The load balancer of a service, which is called namespace/name."""

    service: str
    nodes: tuple[str, ...]
    ports: tuple[int, ...]
    address: str


class Disk(NamedTuple):
    """A disk that is attached to a node."""

    volume: str
    node: str


class Resources(NamedTuple):
    """All that the cloud has, each kind sorted by its first field, the key."""

    instances: tuple[Instance, ...] = ()
    routes: tuple[Route, ...] = ()
    balancers: tuple[Balancer, ...] = ()
    disks: tuple[Disk, ...] = ()


def find[Kept: Instance | Route | Balancer | Disk](things: tuple[Kept, ...], key: str) -> Kept | None:
    """The thing with a key, or None."""
    at = bisect_left(things, key, key=_key)
    return things[at] if at < len(things) and things[at][0] == key else None


def put[Kept: Instance | Route | Balancer | Disk](things: tuple[Kept, ...], new: Kept) -> tuple[Kept, ...]:
    """The things with a new one in the place of that with the same key."""
    at = bisect_left(things, new[0], key=_key)
    return (*things[:at], new, *without(things[at:], new[0]))


def without[Kept: Instance | Route | Balancer | Disk](things: tuple[Kept, ...], key: str) -> tuple[Kept, ...]:
    """The things except for that with a key."""
    at = bisect_left(things, key, key=_key)
    return (*things[:at], *things[at + 1 :]) if find(things, key) else things


def _key(thing: Instance | Route | Balancer | Disk) -> str:
    return thing[0]
