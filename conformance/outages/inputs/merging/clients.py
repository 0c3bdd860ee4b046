"""Resolves the addresses that files give to single clients, as keys of the long form. Those of the description override them.

A workload gets a column if it uses the address of a single machine, or if it has a limit. A loopback address means the proxy on
the node, or the node's API server if there is no proxy. A DNS name, or an address that belongs to no control-plane node, is
taken to be the `endpoint`.

The result is `UNKNOWN` if the address is in a Secret, or if it is an IP address and the control-plane nodes have no `addresses`
to compare it with.
"""

import re

from kubeproof.conformance.outages.inputs.clients import CLIENTS, NODE_ENDPOINT, OWN_NODE, RESERVED, SERVICE
from kubeproof.conformance.outages.inputs.expansion import NAME
from kubeproof.conformance.outages.inputs.merging.machines import Inventory
from kubeproof.conformance.outages.inputs.readers import kube_vip
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, is_ip, is_name
from kubeproof.conformance.outages.inputs.readers.facts import ClientAddress, Facts, Tree, Value, strip_sources
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, KUBE_PROXY, KUBELET, Source
from kubeproof.impl.control_plane.cluster import API_SERVER

OF_SERVICE = re.compile(r"kubernetes(\.default(\.svc(\..*)?)?)?|10\.(96|43|233)\.0\.1")
"""The names of the Service `kubernetes`, and its default address with kubeadm, k3s and Kubespray."""
ANNOUNCERS_MAX = 15


def merge_clients(tree: Tree, inventory: Inventory, facts: Facts) -> None:
    """Add what the files say about clients to a long form that has its machines and endpoints."""
    merger = _Merger(tree, inventory, facts)
    merger.add_announcer()
    merger.add_fallback()
    merger.add_addresses()


class _Merger:
    def __init__(self, tree: Tree, inventory: Inventory, facts: Facts) -> None:
        self._tree = tree
        self._inventory = inventory
        self._facts = facts
        self._servers = [machine.name for machine in inventory.list_running(API_SERVER)]
        self._of_nodes = strip_sources(tree.get(NODE_ENDPOINT, {})) or strip_sources(tree[ENDPOINT])

    def add_announcer(self) -> None:
        """Add kube-vip for Services as an operator."""
        if not self._facts.announcers:
            return
        source, election, is_on_control_plane, _ = self._facts.announcers[0]
        nodes = [machine.name for machine in self._inventory.list_running(KUBELET)]
        workers = [node for node in nodes if node not in self._servers]
        seen = {announcer.node for announcer in self._facts.announcers}
        hosts = [node for node in nodes if node in seen]
        if not hosts:
            hosts = workers if workers and not is_on_control_plane else [node for node in nodes if node in self._servers]
        keys = {"announces": Value(True, source), "election": election | {"release-on-cancel": Value(True, source)}}
        operators = self._tree.setdefault("operators", {})
        stated = operators.get(kube_vip.NAME, {})
        if stated.keys().isdisjoint(("machines", "replicas")):
            if len(hosts) > ANNOUNCERS_MAX:
                keys["replicas"] = Value(min(len(workers), ANNOUNCERS_MAX), source)
            else:
                keys["machines"] = Value(hosts, source)
        operators[kube_vip.NAME] = keys | stated

    def add_fallback(self) -> None:
        """Give the proxy of k3s the servers that all agents reach at their `server`, if the files tell them."""
        reached = self._servers
        for host, source in self._facts.fallbacks:
            target = self._resolve_host(host, source)
            if target is None:
                return
            if target != ENDPOINT:
                reached = [server for server in reached if server == target]
        for key in (ENDPOINT, NODE_ENDPOINT) if self._facts.fallbacks else ():
            keys = strip_sources(self._tree.get(key, {})) or {}
            if keys.get("kind") == "local" and keys.get("learns", "check" not in keys) and "backends" not in keys:
                self._tree[key] = {"fallback": Value(reached, self._facts.fallbacks[0].source)} | self._tree[key]

    def add_addresses(self) -> None:
        """Add the clients whose addresses make a difference."""
        stated = self._tree.get(CLIENTS, {})
        found: dict[str, Value] = {}
        for address in self._facts.client_addresses:
            name = address.client
            if name in stated:
                continue
            target = self._resolve(address)
            machine = self._inventory.find(address.machine)
            if target is None or name in RESERVED or not NAME.fullmatch(name):
                self._facts.add_gap(
                    CLIENTS, f"the address of the API at {address.source} (write it in `clients`)", address.source
                )
            elif machine and target in self._servers:
                uses = self._tree["machines"][machine.name].setdefault("uses", {})
                uses.setdefault(name, Value([target], address.source))
            elif not self._is_wanted(name, target):
                self._facts.assumptions.append(f"{name} uses `{target}` ({address.source}), and has no column of its own")
            elif found.setdefault(name, Value(target, address.source)).content != target:
                places = f"{found[name].source} and {address.source}"
                self._facts.add_gap(CLIENTS, f"different addresses of {name}, at {places} (write `clients`)", address.source)
        if found:
            self._tree[CLIENTS] = found | stated

    def _is_wanted(self, name: str, target: str) -> bool:
        """Whether a client needs an entry. One at a shared address, or at that of its own node, tells nothing new."""
        if name in (*ELECTED, *self._tree.get("operators", ())):
            return True
        if target == OWN_NODE:
            return False
        if name in self._tree.get("require", ()):
            return True
        if name in (KUBELET, KUBE_PROXY) and target == ENDPOINT:
            return bool(self._of_nodes != strip_sources(self._tree[ENDPOINT]))
        is_shared = self._of_nodes.get("kind") == "single" and target == self._of_nodes.get("backends", self._servers)[0]
        return target in self._servers and not is_shared

    def _resolve(self, address: ClientAddress) -> str | None:
        """Return the value of `clients` for an address, unless it is unknown."""
        name = address.client
        if address.host == LOCALHOST:
            return self._resolve_loopback(name)
        if OF_SERVICE.fullmatch(address.host):
            return SERVICE
        target = self._resolve_host(address.host, address.source)
        if name in ELECTED and target in self._servers:  # kubeadm writes the address of each node into the files there.
            self._facts.assumptions.append(f"on each node, the kubeconfig at {address.source} has the address of that node")
            return OWN_NODE
        return target

    def _resolve_loopback(self, name: str) -> str | None:
        operator = strip_sources(self._tree.get("operators", {})).get(name)
        hosts = (operator or {}).get("machines") or [machine.name for machine in self._inventory.list_running(KUBELET)]
        has_servers = {*hosts} <= {*self._servers}
        if name in ELECTED:
            return NODE_ENDPOINT if name in self._of_nodes.get("used-by", ()) else OWN_NODE
        if self._of_nodes.get("kind") == "local" and not (name == kube_vip.NAME and has_servers):
            return NODE_ENDPOINT
        return OWN_NODE if has_servers or operator is None else None

    def _resolve_host(self, host: str, source: Source) -> str | None:
        """Return the machine with the API server at a host, or else ENDPOINT, unless it could be either."""
        facts = self._facts
        if not is_name(host):
            return None
        if any(host in provider.addresses for provider in (*facts.elected, *facts.routers, *facts.balancers)):
            return ENDPOINT
        machine = self._inventory.find(host)
        if any(host == address.text for address in facts.api_addresses) and (facts.balancers or not machine):
            return ENDPOINT
        if machine:
            return machine.name if machine.name in self._servers else None
        if is_ip(host) and not all(any(map(is_ip, server.addresses)) for server in self._inventory.list_running(API_SERVER)):
            return None
        facts.assumptions.append(f"the host at {source} is no control-plane node, and so is the `endpoint`")
        return ENDPOINT
