"""Expands the key `clients`, which gives any client of the API an address of its own."""

from dataclasses import replace

from kubeproof.conformance.outages.inputs.description import Description, GivenEndpoint
from kubeproof.conformance.outages.inputs.expansion import NAME, expand_node_endpoint, make_service, read_endpoint
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import (
    ELECTED,
    ENDPOINT,
    ETCD,
    KUBE_PROXY,
    KUBELET,
    Endpoint,
    Process,
    point_to,
)
from kubeproof.conformance.outages.inputs.spec import LIMITS
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.impl.control_plane.cluster import API_SERVER

CLIENTS = "clients"
NODE_ENDPOINT = "node-endpoint"
OWN_NODE = "own-node"
SERVICE = "service"
RESERVED = (ETCD, API_SERVER, ENDPOINT, *LIMITS)


def route_clients(plane: Plane, given: Description) -> Plane:
    """Return the plane in which each client has the address that the description gives it. Raises InvalidKey."""
    for name in given.clients:
        if name in RESERVED or not NAME.fullmatch(name):
            raise reject_key((CLIENTS, name), "expected kubelet, an elected component, an operator, or the name of a workload")
    electors = (*ELECTED, *plane.operators)
    clients = {name: _read_address(plane, given, name) for name in given.clients if name not in electors}
    if KUBELET in given.require:
        used = [*plane.node_endpoints] or [plane.node_endpoint]
        clients.setdefault(KUBELET, plane.node_endpoint if plane.node_endpoint in used else used[0])
    processes = tuple(_route_process(plane, given, process) for process in plane.processes)
    return replace(plane, processes=processes, clients=clients)


def _route_process(plane: Plane, given: Description, process: Process) -> Process:
    name = process.component
    if name not in given.clients or name in given.machines[process.host].uses:
        return process
    if given.clients[name] != OWN_NODE:
        return replace(process, endpoint=_read_address(plane, given, name))
    if not plane.get(process.host, API_SERVER):
        raise reject_key((CLIENTS, name), f"expected an API server on each of its nodes, but {process.host} has none")
    return replace(process, endpoint=point_to(process.host))


def _find_node_endpoint(plane: Plane, given: Description) -> Endpoint:
    """Return the address of the nodes. If all kubelets are pinned, none of them tells what the description says about it."""
    if not all(map(plane.is_pinned, plane.list_hosts(KUBELET))):
        return plane.node_endpoint
    of_nodes = expand_node_endpoint(given)
    return read_endpoint(plane, of_nodes, NODE_ENDPOINT) if of_nodes else plane.endpoint


def _read_address(plane: Plane, given: Description, name: str) -> Endpoint:
    keys = (CLIENTS, name)
    address = given.clients[name]
    if isinstance(address, GivenEndpoint):
        endpoint = read_endpoint(plane, address, *keys)
        if endpoint.is_hosted or address.used_by or not endpoint.is_timed:
            raise reject_key(
                keys, "expected a zone, machines, an election, `used-by` or a `vip` without timers only in `endpoint`"
            )
        return endpoint
    known = {ENDPOINT: plane.endpoint, NODE_ENDPOINT: _find_node_endpoint(plane, given)}
    if name not in (KUBELET, KUBE_PROXY):  # The Service needs these two.
        known[SERVICE] = make_service(plane)
    for host in plane.list_hosts(API_SERVER):
        known |= dict.fromkeys([host, *given.machines[host].addresses], point_to(host))
    if address not in known:
        raise reject_key(keys, explain_unknown_value(address, known))
    return known[address]
