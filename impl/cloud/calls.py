"""The calls that a cloud answers, named like the methods of a cloud provider (k8s.io/cloud-provider, cloud.go).

A read returns what it finds; a change returns the new resources. Changes are idempotent.
"""

from dataclasses import dataclass

from kubeproof.impl.cloud.resources import Balancer, Disk, Instance, Resources, Route, find, put, without

FIRST_ADDRESS = 10
"""Load balancers have the addresses 192.0.2.10 and higher."""


@dataclass(frozen=True, slots=True)
class InstanceMetadata:
    """The instance of a node, or None. Without a provider ID it is found by the name of the node."""

    node: str
    provider_id: str = ""

    def read(self, resources: Resources) -> Instance | None:
        """The answer."""
        if not self.provider_id:
            return find(resources.instances, self.node)
        return next((each for each in resources.instances if each.provider_id == self.provider_id), None)


class InstanceExists(InstanceMetadata):
    """The same, as another call."""

    __slots__ = ()


class InstanceShutdown(InstanceMetadata):
    """The same, as another call."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class ListRoutes:
    """All routes."""

    def read(self, resources: Resources) -> tuple[Route, ...]:
        """The answer."""
        return resources.routes


@dataclass(frozen=True, slots=True)
class CreateRoute:
    """Send packets for some addresses to a node."""

    node: str
    cidr: str

    def change(self, resources: Resources) -> Resources:
        """The resources after the call."""
        route = Route(self.cidr, self.node, f"route-{self.cidr.replace('/', '-')}")
        return resources._replace(routes=put(resources.routes, route))


@dataclass(frozen=True, slots=True)
class DeleteRoute:
    """Take a route away."""

    node: str
    cidr: str

    def change(self, resources: Resources) -> Resources:
        """The resources after the call."""
        return resources._replace(routes=without(resources.routes, self.cidr))


@dataclass(frozen=True, slots=True)
class GetLoadBalancer:
    """The load balancer of a service, or None."""

    service: str

    def read(self, resources: Resources) -> Balancer | None:
        """The answer."""
        return find(resources.balancers, self.service)


@dataclass(frozen=True, slots=True)
class EnsureLoadBalancer:
    """Create the load balancer of a service, or change it."""

    service: str
    nodes: tuple[str, ...]
    ports: tuple[int, ...]

    def change(self, resources: Resources) -> Resources:
        """The resources after the call. A load balancer keeps its address."""
        old = find(resources.balancers, self.service)
        used = {each.address for each in resources.balancers}
        free = (f"192.0.2.{number}" for number in range(FIRST_ADDRESS, FIRST_ADDRESS + len(used) + 1))
        address = old.address if old else next(each for each in free if each not in used)
        balancer = Balancer(self.service, self.nodes, self.ports, address)
        return resources._replace(balancers=put(resources.balancers, balancer))

    def list_ingress(self, resources: Resources) -> list[dict[str, str]]:
        """Return the response to the completed call, for the status of the Service."""
        balancer = find(resources.balancers, self.service)
        return [{"ip": balancer.address}] if balancer else []


@dataclass(frozen=True, slots=True)
class UpdateLoadBalancer:
    """Change the nodes behind a load balancer."""

    service: str
    nodes: tuple[str, ...]

    def change(self, resources: Resources) -> Resources:
        """The resources after the call."""
        old = find(resources.balancers, self.service)
        return resources._replace(balancers=put(resources.balancers, old._replace(nodes=self.nodes))) if old else resources


@dataclass(frozen=True, slots=True)
class EnsureLoadBalancerDeleted:
    """Delete the load balancer of a service, if there is one."""

    service: str

    def change(self, resources: Resources) -> Resources:
        """The resources after the call."""
        return resources._replace(balancers=without(resources.balancers, self.service))


@dataclass(frozen=True, slots=True)
class AttachDisk:
    """Attach a disk to a node. It stays where it is if another node has it."""

    node: str
    volume: str

    def change(self, resources: Resources) -> Resources:
        """The resources after the call."""
        is_free = find(resources.disks, self.volume) is None
        return resources._replace(disks=put(resources.disks, Disk(self.volume, self.node))) if is_free else resources


@dataclass(frozen=True, slots=True)
class DetachDisk:
    """Detach a disk from a node, if it is attached there."""

    node: str
    volume: str

    def change(self, resources: Resources) -> Resources:
        """The resources after the call."""
        disk = find(resources.disks, self.volume)
        return resources._replace(disks=without(resources.disks, self.volume)) if disk and disk.node == self.node else resources


Read = InstanceMetadata | ListRoutes | GetLoadBalancer
Change = CreateRoute | DeleteRoute | EnsureLoadBalancer | UpdateLoadBalancer | EnsureLoadBalancerDeleted | AttachDisk | DetachDisk
