"""The cloud of recordings: what the steps set, and what is compared."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.systems.kubernetes.answers.controllers.recording import Object
from kubeproof.impl.cloud import Behaviour, Cloud
from kubeproof.impl.cloud.calls import Change, InstanceMetadata, Read
from kubeproof.impl.cloud.resources import Instance, Resources, Route


class RecordedCloud(Cloud):
    """The cloud of the recordings finds an instance by the name of its node, whatever provider ID the node has."""

    def answer(self, call: Read | Change, now: float) -> Any:
        return super().answer(type(call)(call.node) if isinstance(call, InstanceMetadata) else call, now)


def new_cloud(nodes: int) -> Cloud:
    """The cloud at the beginning, with an instance for each node."""
    names = [(number, f"node-{number}") for number in range(1, nodes + 1)]
    instances = (Instance(name, f"demo://{name}", "small", "zone-a", "region-1", f"192.0.2.{number}") for number, name in names)
    return RecordedCloud(Resources(tuple(instances)))


def set_cloud(cloud: Cloud, now: float, given: Object) -> None:
    """Set what a step names: instances, routes, or calls that are refused."""
    if "Instances" in given:
        cloud.set(now, instances=tuple(_instance(name, each) for name, each in sorted((given["Instances"] or {}).items())))
    if "Routes" in given:
        listed = given["Routes"].values() if isinstance(given["Routes"], dict) else given["Routes"] or ()
        routes = (Route(each["CIDR"], each.get("Node", ""), each.get("Name", "")) for each in listed)
        cloud.set(now, routes=tuple(sorted(routes)))
    if "Refuse" in given:
        cloud.set(now, Behaviour(refused=frozenset(given["Refuse"] or ())))


def _instance(name: str, given: Object) -> Instance:
    return Instance(
        name,
        given.get("ProviderID", ""),
        given.get("Type", ""),
        given.get("Zone", ""),
        given.get("Region", ""),
        given.get("Address", ""),
        given.get("Shutdown", False),
        tuple(sorted((given.get("Labels") or given.get("AdditionalLabels") or {}).items())),
    )


def differences(cloud: Cloud, calls: Any, has: Any) -> Iterator[tuple[str, Any, Any]]:
    """In what the cloud differs from a recorded one: the name of the part, what was expected, and what was seen.

    Equal calls count once: how often one is tried again depends on the time that has passed.
    """
    expected = _distinct([_shown_call(call) for call in cloud.changes])
    if calls is not None and expected != (seen := _distinct([_comparable(each) for each in calls])):
        yield "cloud calls", expected, seen
    resources = cloud.state.resources
    if isinstance(has, list):
        routes = _distinct([{"Name": each.name, "Node": each.node, "CIDR": each.cidr} for each in resources.routes])
        if routes != _distinct(has):
            yield "routes", routes, _distinct(has)
    elif has is not None:
        balancers = {each.service: {"Nodes": [*each.nodes], "Ports": [*each.ports]} for each in resources.balancers}
        if balancers != has:
            yield "load balancers", balancers, has


def _distinct(values: list[Object]) -> list[Object]:
    """Each once, in a fixed order."""
    return [json.loads(each) for each in sorted({json.dumps(each, sort_keys=True) for each in values})]


def _comparable(call: Object) -> Object:
    """A recorded call. An update changes only the nodes, whatever else it names."""
    if call["call"] != "UpdateLoadBalancer":
        return call
    return call | {"args": {"Nodes": (call.get("args") or {}).get("Nodes")}}


def _shown_call(call: Change) -> Object:
    """A call as recordings have it."""
    names = {"cidr": "CIDR", "nodes": "Nodes", "ports": "Ports"}
    fields = {name: getattr(call, name) for name in call.__slots__}
    arguments = {names[name]: value for name, value in fields.items() if name in names}
    shown = {"call": type(call).__name__, "object": fields.get("service") or fields["node"]}
    return shown | ({"args": arguments} if arguments else {})
