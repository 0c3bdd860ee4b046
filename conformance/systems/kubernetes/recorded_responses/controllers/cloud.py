"""The fake cloud provider for replaying recordings of the cloud-controller-manager.

The real controllers were recorded against a fake cloud. This module sets up the reference's simulated cloud in the same way,
and applies the steps that change its instances, routes or refused calls. After a step, `find_cloud_differences` compares the
calls that the controllers made, and the resulting routes or load balancers, with the recorded ones.
"""

import json
from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.recording import Object
from kubeproof.impl.cloud import Behaviour, Cloud
from kubeproof.impl.cloud.calls import Change, InstanceMetadata, Read
from kubeproof.impl.cloud.resources import Address, Instance, Resources, Route


class RecordedCloud(Cloud):
    """The cloud of the recordings finds an instance by the name of its node, whatever provider ID the node has."""

    def answer(self, call: Read | Change, now: float) -> Any:
        return super().answer(type(call)(call.node) if isinstance(call, InstanceMetadata) else call, now)


def create_cloud(nodes: int) -> Cloud:
    """Return the initial cloud, with an instance for each node."""
    names = [(number, f"node-{number}") for number in range(1, nodes + 1)]
    instances = (Instance(name, f"demo://{name}", "small", "zone-a", "region-1", f"192.0.2.{number}") for number, name in names)
    return RecordedCloud(Resources(tuple(instances)))


def set_cloud(cloud: Cloud, now: float, given: Object) -> None:
    """Set what a step names: instances, routes, or calls that are refused."""
    if "Instances" in given:
        cloud.set(
            now, instances=tuple(_parse_instance(name, fields) for name, fields in sorted((given["Instances"] or {}).items()))
        )
    if "Routes" in given:
        listed = given["Routes"].values() if isinstance(given["Routes"], dict) else given["Routes"] or ()
        cloud.set(now, routes=tuple(sorted(map(_parse_route, listed))))
    if "Refuse" in given:
        cloud.set(now, Behaviour(refused=frozenset(given["Refuse"] or ())))


def _parse_route(given: Object) -> Route:
    return Route(given["CIDR"], given.get("Node", ""), given.get("Name", ""), given.get("Blackhole", False))


def encode_balancers(resources: Resources) -> Object:
    """Return the load balancers in the format of recordings."""
    return {balancer.service: {"Nodes": [*balancer.nodes], "Ports": [*balancer.ports]} for balancer in resources.balancers}


def encode_route(route: Route) -> Object:
    """Return a route in the format of recordings."""
    return {"Name": route.name, "Node": route.node, "CIDR": route.cidr} | ({"Blackhole": True} if route.is_blackhole else {})


def _parse_instance(name: str, given: Object) -> Instance:
    return Instance(
        name,
        given.get("ProviderID", ""),
        given.get("Type", ""),
        given.get("Zone", ""),
        given.get("Region", ""),
        given.get("Address", ""),
        given.get("Shutdown", False),
        tuple(sorted((given.get("Labels") or given.get("AdditionalLabels") or {}).items())),
        tuple(Address(each["type"], each["address"]) for each in given["Addresses"] or ()) if "Addresses" in given else None,
    )


def find_cloud_differences(cloud: Cloud, calls: Any, recorded_resources: Any) -> Iterator[tuple[str, Any, Any]]:
    """Yield the name, the reference's value and the recorded value of each part of the cloud that differs.

    The recorded resources are a list of routes or a mapping of load balancers. Equal calls count once, because the number of
    retries depends on the time that has passed.
    """
    expected = _deduplicate([encode_call(call) for call in cloud.changes])
    if calls is not None and expected != (recorded_calls := _deduplicate([_normalize_call(call) for call in calls])):
        yield "cloud calls", expected, recorded_calls
    resources = cloud.state.resources
    if isinstance(recorded_resources, list):
        routes = _deduplicate([*map(encode_route, resources.routes)])
        if routes != _deduplicate(recorded_resources):
            yield "routes", routes, _deduplicate(recorded_resources)
    elif recorded_resources is not None:
        balancers = encode_balancers(resources)
        if balancers != recorded_resources:
            yield "load balancers", balancers, recorded_resources


def _deduplicate(values: list[Object]) -> list[Object]:
    """Return the distinct values in a canonical order."""
    texts = {json.dumps(value, sort_keys=True) for value in values}
    return [json.loads(text) for text in sorted(texts)]


def _normalize_call(call: Object) -> Object:
    """Drop the irrelevant arguments of a recorded call: UpdateLoadBalancer changes only the nodes."""
    if call["call"] != "UpdateLoadBalancer":
        return call
    return call | {"args": {"Nodes": (call.get("args") or {}).get("Nodes")}}


def encode_call(call: Change) -> Object:
    """Return a call of the reference in the format of recordings."""
    names = {"cidr": "CIDR", "nodes": "Nodes", "ports": "Ports"}
    fields = {name: getattr(call, name) for name in call.__slots__}
    arguments = {names[name]: value for name, value in fields.items() if name in names}
    encoded = {"call": type(call).__name__, "object": fields.get("service") or fields["node"]}
    return encoded | ({"args": arguments} if arguments else {})
