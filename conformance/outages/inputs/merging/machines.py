"""Decides which machines a cluster has, and resolves the addresses in its files to them."""

import re
from collections.abc import Mapping, Sequence
from itertools import count

from kubeproof.conformance.outages.inputs.description import Description, ExternalEtcd
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, is_ip, is_name, parse_host
from kubeproof.conformance.outages.inputs.readers.facts import Facts, Machine, Value
from kubeproof.conformance.outages.inputs.readers.texts import Field, reject
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD, KUBELET, SERVING, Source
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import NODES_MAX
from kubeproof.impl.control_plane.cluster import API_SERVER

REPLICAS_MAX = 15
"""The most members of etcd, and the most control-plane nodes."""
ASSUMED = Source("assumed")
ADVICE = (
    "also give the output of `kubectl get nodes -o yaml`, "
    "or a file that describes the cluster, such as `zones: {a: {control-plane: 3, workers: 2}}`"
)
OR_SEARCH = "; or add --search, which searches workloads on a default control plane"


class Inventory:
    """The machines of a cluster. `written` is the description as a document. Raises InvalidKey and InvalidInput."""

    def __init__(self, given: Description, written: Field, facts: Facts) -> None:
        self._given = given
        self._written = written
        self._facts = facts
        self.machines: dict[str, Machine] = {}
        self._anonymous: list[Machine] = []
        """The machines that were only counted, and have no address yet."""
        self._counted: set[str] = set()
        """The names that were made up for the machines that were only counted."""
        for machine in facts.running.values():
            if machine.is_unreachable and "not-ready" in given.ignore:
                machine.is_unreachable = False
                machine.down.clear()
        if given.machines:
            self._add_described()
        elif facts.running:
            self._add_running()
        elif given.zones:
            self._add_zones("cp", "control-plane", {*SERVING, KUBELET})
            self._add_zones("worker", "workers", {KUBELET})
        elif facts.recognised:
            self._add_implied()
        if not self.list_running(API_SERVER):
            raise reject_key((), f"expected control-plane nodes, but the input has none: {ADVICE}{OR_SEARCH}")
        self._compare_configured()

    def list_running(self, component: str) -> list[Machine]:
        """Return the machines that have a component."""
        return [machine for machine in self.machines.values() if component in machine.runs]

    def find(self, *names: str) -> Machine | None:
        """Return the machine that has the first known one of some names or addresses."""
        for name in names:
            if name in self.machines:
                return self.machines[name]
            if name in ("", LOCALHOST):
                continue
            found = [machine for machine in self.machines.values() if name.lower() in machine.addresses]
            if not found and not is_ip(name):
                # A name may have a domain, and k3s appends an id to that of a member.
                short = (name.partition(".")[0], re.sub(r"-[0-9a-f]{8}$", "", name))
                found = [own for own in self.machines.values() if own.name in short or own.name.startswith(f"{name}.")]
            if len(found) == 1:
                return found[0]
        return None

    def identify(self, other: Machine) -> Machine | None:
        """Return the machine that another file means. Its name there is only a label, and cannot overrule an address."""
        if machine := self.find(*other.addresses):
            return machine
        machine = self.find(other.name)
        if machine and any(map(is_ip, machine.addresses)) and any(map(is_ip, other.addresses)):
            return None
        return machine

    def is_unidentified(self, machine: Machine) -> bool:
        """Whether no file gives the name or an address of a machine."""
        return machine.name in self._counted and not machine.addresses

    def resolve(self, others: Sequence[Machine], component: str) -> list[Machine | None]:
        """Identify the machines of a list. Those that were only counted take its unknown addresses, in their order."""
        found = [*map(self.identify, others)]
        free = [machine for machine in self._anonymous if component in machine.runs and machine not in found]
        resolved = []
        for other in others:
            machine = self.identify(other)
            source = other.address_source or other.source
            if machine is None and free:
                machine = free.pop(0)
                if is_name(label := "".join(other.addresses[:1]) or other.name):
                    self._facts.assumptions.append(f"{label} at {source} is {machine.name}")
            if machine and machine in self._anonymous:
                if other.addresses:
                    self._anonymous.remove(machine)
                machine.address_source = source
                machine.addresses += [*other.addresses, other.name.lower()]
            resolved.append(machine)
        return resolved

    def add(self, other: Machine, prefix: str, runs: set[str]) -> Machine:
        """Add a machine under its name or address, or else under a number."""
        names = [name for name in (other.name, *other.addresses) if is_name(name) and name not in self.machines]
        numbered = (f"{prefix}-{number}" for number in count(1) if f"{prefix}-{number}" not in self.machines)
        machine = Machine(names[0] if names else next(numbered), other.source, {*runs}, [*other.addresses], other.zone)
        machine.address_source = other.address_source
        self.machines[machine.name] = machine
        if not machine.addresses:
            self._anonymous.append(machine)
        return machine

    @property
    def has_zones(self) -> bool:
        """Whether it matters in which zone a further machine is."""
        return len({machine.zone for machine in self.machines.values()} - {""}) > 1

    def add_given_members(self) -> None:
        """Add the machines that the description has only for etcd. Raises InvalidKey."""
        etcd = self._given.etcd
        if any(zone.etcd for zone in self._given.zones.values()) and etcd not in (None, "stacked"):
            raise reject_key(("etcd",), "expected stacked, since `zones` adds members to those of the control-plane nodes")
        self._add_zones(ETCD, ETCD, {ETCD})
        if isinstance(etcd, ExternalEtcd):
            written = self._written.get(ETCD, "external")
            self._add_counted(ETCD, {zone: Value(size, written.get(zone).source) for zone, size in etcd.external.items()}, {ETCD})

    def _add_zones(self, prefix: str, key: str, runs: set[str]) -> None:
        sizes = {zone: self._written.get("zones", zone, key) for zone in self._given.zones}
        self._add_counted(prefix, {zone: Value(size.value, size.source) for zone, size in sizes.items() if size}, runs)

    def _add_counted(self, prefix: str, sizes: Mapping[str, Value], runs: set[str]) -> None:
        names = (f"{prefix}-{number}" for number in count(1) if f"{prefix}-{number}" not in self.machines)
        for zone, (size, source) in sizes.items():
            if len(self.machines) + size > NODES_MAX + REPLICAS_MAX:
                raise reject(source, f"expected at most {NODES_MAX:,} nodes")
            if runs != {KUBELET} and size > REPLICAS_MAX:
                raise reject(source, f"expected at most {REPLICAS_MAX} members and control-plane nodes, got {size}")
            for _ in range(int(size)):
                machine = Machine(next(names), source, {*runs}, zone=zone)
                self.machines[machine.name] = machine
                self._counted.add(machine.name)
                self._anonymous.append(machine)

    def _add_described(self) -> None:
        if self._given.zones or self._given.etcd not in (None, "managed"):
            raise reject_key(("machines",), "expected either this key, or `zones` and `etcd`")
        for name, written in dict(self._written.iter_members())["machines"].iter_members():
            given = self._given.machines[name]
            if not is_name(name):
                raise reject_key(("machines", name), "expected the name of a machine")
            for component in (*given.down, *given.flags, *given.uses):
                if component not in (*given.runs, ENDPOINT):
                    raise reject_key(("machines", name), f"expected {component} in `runs`")
            machine = Machine(name, written.get("runs").source, {*given.runs}, [*map(parse_host, given.addresses)], given.zone)
            machine.down = {component: Value(symptom, machine.source) for component, symptom in given.down.items()}
            machine.is_unreachable = given.unreachable
            self.machines[name] = machine
            if not machine.addresses:
                self._anonymous.append(machine)
        self._compare_running()

    def _compare_running(self) -> None:
        """A dump may be later than the description, so its health counts."""
        running = self._facts.running
        nodes = {name for name, machine in running.items() if KUBELET in machine.runs}
        if self._facts.nodes and (others := nodes ^ {machine.name for machine in self.list_running(KUBELET)}):
            raise reject_key(("machines",), f"expected the same nodes as in the dump, but only one of them has {min(others)}")
        for name, live in running.items():
            machine = self.machines.get(name)
            if machine is None or (live.runs ^ machine.runs) & {*SERVING}:
                self._facts.add_gap("machines", f"the processes of {name}, which differ between `machines` and {live.source}")
            if machine:
                machine.down |= live.down
                machine.is_unreachable |= live.is_unreachable

    def _add_running(self) -> None:
        """Add the machines of a dump. A managed cluster does not list its control plane, so the file may add that."""
        facts = self._facts
        zones = self._given.zones.values()
        has_servers = any(API_SERVER in machine.runs for machine in facts.running.values())
        if facts.nodes and zones and (has_servers or any(zone.workers for zone in zones)):
            raise reject_key(("zones",), "expected either these nodes or those of `from`, got both")
        if facts.nodes or not zones:
            self.machines |= facts.running
            self._add_zones("cp", "control-plane", {*SERVING})
            return
        self._add_zones("cp", "control-plane", {*SERVING, KUBELET})
        self._add_zones("worker", "workers", {KUBELET})
        running = [machine for machine in facts.running.values() if machine.runs & {ETCD, *SERVING}]
        for live, machine in zip(running, self.resolve(running, API_SERVER), strict=True):
            if machine is None:
                facts.add_gap("zones", f"the node of the pod at {live.source}, for which `zones` has no machine")
            else:
                machine.down = live.down
                machine.runs = live.runs if has_servers else machine.runs | live.runs

    def _add_implied(self) -> None:
        """Take the machines from an installer's files, a balancer or the member list."""
        facts = self._facts
        size = facts.counts.get("control-plane")
        configured = self._list_configured()
        servers = [machine for machine in configured if machine.runs - {KUBELET}]
        backends = max((balancer.backends for balancer in facts.balancers), key=len, default=[])
        voters = [member for member in facts.members if member.runs]
        if size and size.content != len(servers):
            self._add_counted("cp", {"": size}, {*SERVING, KUBELET})
        elif size or len(servers) >= max(3, len(backends)):
            for machine in servers:
                self.add(machine, "cp", machine.runs)
            facts.assumptions.append("the files name all control-plane nodes")
        elif backends or voters:
            for machine in backends or voters:
                if self.identify(machine) is None:
                    self.add(machine, "cp", {*SERVING, KUBELET})
            listed = "server of the balancer" if backends else "member of etcd"
            # The gap `zones` says that not even the members are known, also in a stored description.
            name = "roles" if voters else "zones"
            if not voters and (facts.shows_etcd or self._given.etcd) and _is_redundant(facts, backends):
                facts.scope.append(f"the table assumes that each {listed} is a control-plane node; otherwise write `machines`")
            else:
                facts.add_gap(name, f"the machines, of which each {listed} is taken as a control-plane node ({ADVICE})")
        elif facts.sqlite and not facts.has_local_etcd:
            self._add_counted("cp", {"": Value(1, facts.sqlite)}, {*SERVING, KUBELET})
            facts.add_gap("zones", f"the number of servers, which is taken as 1, with SQLite in place of etcd ({ADVICE})")
        else:
            self._add_counted("cp", {"": Value(3, ASSUMED)}, {*SERVING, KUBELET})
            facts.add_gap("zones", f"the number of control-plane nodes, which is taken as 3 ({ADVICE})")
        if workers := facts.counts.get("workers"):
            self._add_counted("worker", {"": workers}, {KUBELET})
        for machine in configured:
            if machine.runs == {KUBELET}:
                self.add(machine, "worker", machine.runs)

    def _list_configured(self) -> list[Machine]:
        """Return the distinct machines that files name. A file without a name or an address may be for many."""
        named = {}
        for machine in self._facts.configured:
            if names := [*filter(is_name, (machine.name, *machine.addresses))]:
                named[names[0]] = machine
        return [*named.values()]

    def _compare_configured(self) -> None:
        facts = self._facts
        size = facts.counts.get("control-plane")
        if size and size.content != (actual := len(self.list_running(API_SERVER))):
            facts.add_gap(
                "replicas", f"the number of control-plane nodes: {size.content} at {size.source}, but {actual} elsewhere"
            )
        self.resolve([machine for machine in self._list_configured() if API_SERVER in machine.runs], API_SERVER)
        for machine in facts.configured:
            is_usual = machine.runs in ({KUBELET}, {ETCD, *SERVING, KUBELET})
            if not is_usual and not any(own.runs == machine.runs for own in self.machines.values()):
                facts.add_gap("roles", f"the machines on which {machine.source} disables components (write `machines`)")


def _is_redundant(facts: Facts, backends: Sequence[Machine]) -> bool:
    """Whether a balancer's files suffice. With two servers it matters where etcd runs, and without VRRP where HAProxy does."""
    hosts = {address for backend in backends for address in backend.addresses} - {LOCALHOST}
    has_standby = bool(facts.routers) or all(balancer.keys["kind"].content == "local" for balancer in facts.balancers)
    is_sure = not facts.sqlite and not any(balancer.is_guessed for balancer in facts.balancers)
    # Without controlPlaneEndpoint, kubeadm lets no second server join.
    return len(hosts) >= 3 and has_standby and is_sure and all(address.text for address in facts.api_addresses)
