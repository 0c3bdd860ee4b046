"""Builds a `Plane` from the user's file and from what was discovered. The file has the last word."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import count
from math import inf
from typing import NamedTuple

from kubeproof.conformance.failover.description import Description, ExternalEtcd, GivenEndpoint, read_seconds
from kubeproof.conformance.failover.discovery import Discovery
from kubeproof.conformance.failover.expansion import connect_clients
from kubeproof.conformance.failover.flags import ETCD_SERVERS, Flags, read_timers
from kubeproof.conformance.failover.plane import Durations, Plane
from kubeproof.conformance.failover.records import DATASTORE, ETCD, KUBELET, SERVING, Endpoint, Host, Process, Timers
from kubeproof.conformance.failover.versions import Version, parse_version
from kubeproof.conformance.run.configuration import reject_key
from kubeproof.conformance.systems.kubernetes.inputs.nodes import NODES_MAX, OLD_ZONE
from kubeproof.conformance.systems.kubernetes.manifests.cluster.stoppages import is_down
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.outages import find_control_plane
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.controllers.zones import EXCLUDED
from kubeproof.impl.release import MIXED, Older

REPLICAS_MAX = 15
"""The most members of etcd, and the most control-plane nodes."""
LOOPBACK = ("127.0.0.1", "localhost", "[::1]")


class _Machine(NamedTuple):
    name: str
    zone: str
    components: tuple[str, ...]
    is_reliable: bool = False


class Layout:
    """A plane, with what it omits. Raises InvalidKey and InvalidInput."""

    def __init__(self, given: Description, found: Discovery, flags: Flags) -> None:
        self._given = given
        self._found = found
        self.doubts = dict(found.doubts)
        urls = flags[ETCD_SERVERS].text.split(",") if ETCD_SERVERS in flags else []
        self._etcd_addresses = [*dict.fromkeys(re.sub(r"^\w+://|:\d+/?$", "", url.strip()) for url in urls)]
        version = self._choose_version()
        timers, unmodelled = read_timers({key: flag for key, flag in flags.items() if key[1] not in given.ignore}, version)
        self.doubts |= {text: text for text in unmodelled}
        hosts = self._add_members([*self._read_nodes()] if found.nodes else [*self._count_nodes()])
        endpoint = GivenEndpoint(given.endpoint) if isinstance(given.endpoint, str) else given.endpoint or found.endpoint
        servers = [host for host in hosts if API_SERVER in host.components]
        # A description has defaults, but a running cluster has some endpoint that its dump does not show.
        self.is_endpoint_guessed = endpoint is None and len(servers) > 1 and bool(found.nodes)
        endpoint = endpoint or GivenEndpoint("balancer" if len(servers) > 1 else "single")
        self._uses_local_member = len(self._etcd_addresses) < 2 and all(ETCD in host.components for host in servers)
        seconds = _read_durations(given, found)
        timers[API_SERVER] = timers[API_SERVER]._replace(liveness=seconds.pop("liveness", Timers().liveness))
        self.plane = Plane(
            version,
            tuple(Host(host.name, host.zone, host.is_reliable) for host in hosts),
            tuple(self._list_processes(hosts, timers)),
            Endpoint("single", ()),
            durations=Durations(**seconds),
            fencing=None if given.fencing is None else read_seconds(given.fencing, ("fencing",)),
        )
        self._check_counts()
        self.plane = connect_clients(self.plane, given, endpoint)
        self._check_etcd_servers()
        self._check_age()

    def _list_processes(self, hosts: list[_Machine], timers: Mapping[str, Timers]) -> Iterator[Process]:
        members = tuple(host.name for host in hosts if ETCD in host.components)
        for host in hosts:
            used = (host.name,) if self._uses_local_member else members
            for component in host.components:
                yield Process(component, host.name, timers=timers[component], members=used if component == API_SERVER else ())

    def _check_counts(self) -> None:
        if not self.plane.list_hosts(API_SERVER):
            advice = "add `kubectl get nodes -o yaml`, or write `zones: {a: {control-plane: 3, workers: 2}}`"
            raise reject_key((), f"expected control-plane nodes, there are none: {advice}")
        for component in (API_SERVER, ETCD):
            if not 1 <= (number := len(self.plane.list_hosts(component))) <= REPLICAS_MAX:
                raise reject_key((), f"expected {component} on 1 to {REPLICAS_MAX} machines, got {number}")

    def _check_etcd_servers(self) -> None:
        addresses = self._etcd_addresses
        is_own = any(address in LOOPBACK for address in addresses) or len(self._found.etcd_servers) > 1
        if self._given.etcd == "managed" or (self._uses_local_member and is_own):
            return
        if addresses and len(addresses) != len(self.plane.list_hosts(ETCD)):
            self.doubts["etcd-servers"] = "etcd-servers of kube-apiserver, which has not one address for each member"

    def _check_age(self) -> None:
        version = self.plane.version
        if version.has(Older.NO_NODE_LEASES):
            self.doubts["release"] = f"Kubernetes {version.label}, where {Older.NO_NODE_LEASES.sentence}"
        if version.has(Older.NO_OUT_OF_SERVICE) and self.plane.fencing is not None:
            self.doubts["release"] = f"fencing in Kubernetes {version.label}, where {Older.NO_OUT_OF_SERVICE.sentence}"

    def _choose_version(self) -> Version:
        if self._given.release is not None:
            try:
                return parse_version(self._given.release)
            except ValueError as error:
                raise reject_key(("release",), str(error)) from None
        kubelets = [fields.at(node, "status", "nodeInfo", "kubeletVersion") for node in self._found.nodes]
        text = next(filter(None, [*self._found.versions, *kubelets]), MIXED)
        try:
            return parse_version(text)
        except ValueError:
            self.doubts["release"] = f"Kubernetes {text} (choose the nearest with --release)"
            return Version()

    def _count_nodes(self) -> Iterator[_Machine]:
        zones = self._given.zones
        if sum(zone.control_plane + zone.workers for zone in zones.values()) > NODES_MAX:
            raise reject_key(("zones",), f"expected at most {NODES_MAX:,} nodes")
        yield from _name_hosts("cp", {name: zone.control_plane for name, zone in zones.items()}, (*SERVING, KUBELET))
        yield from _name_hosts("worker", {name: zone.workers for name, zone in zones.items()}, (KUBELET,))

    def _read_nodes(self) -> Iterator[_Machine]:
        """Yield the Nodes of a dump. A managed cluster does not list its control plane, so the file may add that."""
        servers = find_control_plane(self._found.nodes, self._found.pods).servers
        if self._given.zones and (servers or any(zone.workers for zone in self._given.zones.values())):
            raise reject_key(("zones",), "expected either these nodes or those of `from`, got both")
        yield from _name_hosts("cp", {name: zone.control_plane for name, zone in self._given.zones.items()}, SERVING)
        for name, node in {fields.name(node): node for node in self._found.nodes}.items():
            labels = fields.labels(node)
            annotations = fields.at(node, "metadata", "annotations") or {}
            if is_down(node):
                self.doubts["not-ready"] = f"that the node {name} is not ready already (a story can lose it first)"
            if EXCLUDED in labels:
                self.doubts["exclude-disruption"] = f"the label exclude-disruption of the node {name}"
            if any(key.endswith(".io/node-args") and "-arg" in text for key, text in annotations.items()):
                self.doubts["node-args"] = f"the flags in the annotation node-args of the node {name}"
            zone = labels.get(OLD_ZONE) or labels.get(fields.ZONE, "")
            yield _Machine(name, zone, (*SERVING, KUBELET) if name in servers else (KUBELET,))

    def _add_members(self, hosts: list[_Machine]) -> list[_Machine]:
        etcd = self._given.etcd
        further = {name: zone.etcd for name, zone in self._given.zones.items() if zone.etcd}
        if further and etcd not in (None, "stacked"):
            raise reject_key(("etcd",), "expected stacked, since `zones` adds members to those of the control-plane nodes")
        if sum(further.values()) > REPLICAS_MAX:
            raise reject_key(("zones",), f"expected at most {REPLICAS_MAX} members")
        if etcd == "managed":
            return [*hosts, _Machine(DATASTORE, "", (ETCD,), is_reliable=True)]
        if isinstance(etcd, ExternalEtcd):
            if sum(etcd.external.values()) > REPLICAS_MAX:
                raise reject_key(("etcd", "external"), f"expected at most {REPLICAS_MAX} members")
            return [*hosts, *_name_hosts(ETCD, etcd.external, (ETCD,))]
        members = {host.name for host in hosts if API_SERVER in host.components}
        if etcd is None:
            members = self._find_members() or members
        external = [_Machine(name, "", (ETCD,)) for name in sorted(members.difference(host.name for host in hosts))]
        if external and any(host.zone for host in hosts):
            self.doubts[ETCD] = "the zones of the external etcd (write `etcd: {external: {ZONE: MEMBERS}}`)"
        return [
            *[host._replace(components=(ETCD, *host.components)) if host.name in members else host for host in hosts],
            *external,
            *_name_hosts(ETCD, further, (ETCD,)),
        ]

    def _find_members(self) -> set[str]:
        """Return the nodes or addresses of the members. None are returned if each control-plane node has one."""
        found = self._found
        if members := find_control_plane(found.nodes, found.pods).members:
            return set(members)
        is_only_described = not found.nodes and ETCD_SERVERS not in found.flags
        if is_only_described or found.has_local_etcd or any(address in LOOPBACK for address in self._etcd_addresses):
            return set()
        if not self._etcd_addresses and not self._given.zones:
            self.doubts[ETCD] = "where etcd runs, which is taken as stacked (add the pods of kube-system, or write `etcd`)"
        names = {
            entry["address"]: fields.name(node) for node in found.nodes for entry in fields.items(node, "status", "addresses")
        }
        return {names.get(address, address) for address in self._etcd_addresses}


def _name_hosts(prefix: str, counts: Mapping[str, int], components: tuple[str, ...]) -> list[_Machine]:
    numbers = count(1)
    return [_Machine(f"{prefix}-{next(numbers)}", zone, components) for zone, size in counts.items() for _ in range(size)]


def _read_durations(given: Description, found: Discovery) -> dict[str, float]:
    seconds = {"liveness": max(found.liveness)} if found.liveness else {}
    for name, value in given.durations.items():
        is_off = name == "liveness" and value == "never"
        seconds[name.replace("-", "_")] = inf if is_off else read_seconds(value, ("durations", name))
    return seconds
