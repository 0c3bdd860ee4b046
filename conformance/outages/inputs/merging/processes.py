"""Decides the flags of each process: those of the description, else those of the other files, else its distribution's.

API servers with the same `advertise-address` share one entry of the Service `kubernetes`. When one of them stops, it removes
the entry, and new connections can fail for up to 10 s until another server restores it (kubernetes#118777). kubeproof does not
model where such an address leads. So if the cluster has such servers, and a client depends on the Service, the result is
`UNKNOWN`.
"""

from collections import ChainMap
from collections.abc import Sequence

from kubeproof.conformance.outages.inputs.anonymous import ANONYMOUS
from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.flags import (
    ADVERTISE_ADDRESS,
    FALSE,
    GATES_FLAG,
    LIVENESS,
    PROBE,
    Flags,
    explain_unmodelled,
    is_decisive,
    is_modelled,
    split_gates,
)
from kubeproof.conformance.outages.inputs.lifecycle import GRACE_PERIOD
from kubeproof.conformance.outages.inputs.merging.health_checks import decide_anonymous
from kubeproof.conformance.outages.inputs.merging.machines import Inventory
from kubeproof.conformance.outages.inputs.readers import installers
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, parse_host, parse_hosts
from kubeproof.conformance.outages.inputs.readers.facts import ENCRYPTED, Extent, Facts, FlagSet, Machine
from kubeproof.conformance.outages.inputs.readers.shapes import IS_ENCRYPTED
from kubeproof.conformance.outages.inputs.readers.texts import Field, has_variable, is_encrypted
from kubeproof.conformance.outages.inputs.records import ELECTED, ETCD, Setting, Source
from kubeproof.conformance.outages.inputs.versions import Version
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.impl.control_plane.cluster import API_SERVER

EMBEDDED_ETCD = Source("pkg/etcd/etcd.go of k3s", default_of="k3s and RKE2")
SLOW_ETCD = {"election-timeout": Setting("5000", EMBEDDED_ETCD), "heartbeat-interval": Setting("500", EMBEDDED_ETCD)}
TALOS_PROBE = {PROBE: Setting("30s", Source("k8stemplates/scheduler.go and controller-manager.go", default_of="Talos"))}
"""The defaults of a probe: 3 failures, every 10 s."""
DEFAULTS = {
    ("k3s", ETCD): SLOW_ETCD,
    ("k3s", API_SERVER): {
        # The whole control plane is one process, and no pod.
        LIVENESS: Setting("never", Source("docs.k3s.io", default_of="k3s")),
        ANONYMOUS: Setting("false", Source("k3s-io/k3s#3576", default_of="k3s")),
    },
    ("rke2", ETCD): SLOW_ETCD,
    ("rke2", API_SERVER): {ANONYMOUS: Setting("false", Source("rancher/rke2#7374", default_of="RKE2"))},
    ("talos", API_SERVER): {
        LIVENESS: Setting("never", Source("k8s/control_plane_static_pod.go", default_of="Talos")),
        ANONYMOUS: Setting("false", Source("k8s/control_plane_final.go", default_of="Talos")),
    },
    **{("talos", component): TALOS_PROBE for component in ELECTED},
}
"""The flags in which a distribution differs from Kubernetes and kubeadm."""
DEPENDENT_TIMERS = (("election-timeout", "heartbeat-interval"), ("leader-elect-lease-duration", "leader-elect-renew-deadline"))
"""The first of each pair limits the second."""


def require_distinct_flags(given: Description) -> None:
    """Reject a flag that is given twice, under keys that differ for YAML. Raises InvalidKey."""
    of_machines = [(("machines", name), machine.flags) for name, machine in given.machines.items()]
    for keys, table in (((), given.flags), *of_machines):
        for component, flags in table.items():
            for name in flags:
                if name.startswith("-") and name.lstrip("-") in flags:
                    problem = "expected this flag once, but it is also there without dashes: remove one of them"
                    raise reject_key((*keys, "flags", component, name), problem)


class FlagTable:
    """The flags of all processes. `written` is the description as a document."""

    def __init__(self, inventory: Inventory, given: Description, written: Field, facts: Facts, version: Version) -> None:
        self._given = given
        self._written = written
        self._facts = facts
        self._version = version
        self._installer = installers.find_installer_with_timers(facts)
        self._sets: dict[str, dict[str, list[FlagSet]]] = {}
        """The sets by their components and machines. Those for no known machine are under the empty name."""
        for flag_set in facts.flag_sets:
            machine = inventory.find(flag_set.machine)
            self._sets.setdefault(flag_set.component, {}).setdefault(machine.name if machine else "", []).append(flag_set)

    def collect(self, machine: Machine, component: str) -> dict[str, Setting]:
        """Return all flags of a process."""
        stated = self._read_written("flags", component) | self._read_written("machines", machine.name, "flags", component)
        if component == API_SERVER:
            liveness = self._written.get("machines", machine.name, LIVENESS) or self._written.get("durations", LIVENESS)
            if liveness:
                stated[LIVENESS] = liveness.setting
        by_machine = self._sets.get(component, {})
        if machine.name in by_machine:
            sets = [*by_machine[machine.name], *by_machine.get("", ())]
        else:  # The file of one machine stands for those that were not given.
            sets = [flag_set for own in by_machine.values() for flag_set in own]
        found = self._combine(sets, stated)
        if LIVENESS in stated:  # It replaces all that was read of the probe.
            found.pop(PROBE, None)
        for name, flag in stated.items():
            if name in found and _normalize(name, found[name]) != _normalize(name, flag):
                self._facts.assumptions.append(f"{name} at {flag.source} overrides that at {found[name].source}")
        own = found | stated
        defaults = self._get_defaults(component)
        if self._installer and self._version.distribution == "kubeadm":
            defaults = _drop_conflicting(defaults, own)
        flags = defaults | own
        if component == API_SERVER and (anonymous := decide_anonymous(self._facts, own, defaults.get(ANONYMOUS))):
            flags[ANONYMOUS] = anonymous
        return {name: flag for name, flag in flags.items() if name not in self._given.ignore}

    def _get_defaults(self, component: str) -> dict[str, Setting]:
        """Return the flags that the distribution sets, or else the installer whose files are not read."""
        if self._version.distribution != "kubeadm" or self._installer is None:
            return DEFAULTS.get((self._version.distribution, component), {})
        flags = installers.list_default_flags(self._facts, self._installer)
        source = Source(installers.TIMERS[self._installer].path, default_of=self._installer)
        return {name: Setting(str(value), source) for name, value in flags.get(component, {}).items()}

    def keep_modelled(self, component: str, flags: Flags) -> dict[str, Setting]:
        """Return the flags that the records obey. Any other that could matter is a gap, whose value is never shown."""
        kept = {ANONYMOUS: flags[ANONYMOUS]} if component == API_SERVER and ANONYMOUS in flags else {}
        if gates := flags.get(GATES_FLAG):
            is_coordinated, others = split_gates(gates.text)
            if GATE in [entry.partition("=")[0] for entry in others.split(",")] and not has_variable(others):
                raise InvalidInput(
                    gates.source.file, gates.source.line, f"{GATES_FLAG} of {component}: expected {GATE}=true or {GATE}=false"
                )
            flags = {**flags, GATES_FLAG: gates._replace(text=others)}
            if is_coordinated:
                kept[GATES_FLAG] = gates._replace(text=f"{GATE}=true")
        for name, flag in flags.items():
            if not is_decisive(name, flag.text):
                continue
            if name == GATES_FLAG:
                self._facts.gates.append((component, flag))
            if name.startswith("$"):
                self._facts.add_gap("template", f"the generated flag of {component} at {flag.source}", flag.source)
            elif not is_modelled(component, name, self._version):
                self._facts.add_gap(name, explain_unmodelled(component, name, flag.source, self._version), flag.source)
            elif is_encrypted(flag.text):
                self._facts.add_gap(ENCRYPTED, f"{name} of {component} at {flag.source}, {IS_ENCRYPTED}", flag.source)
            elif has_variable(flag.text):
                self._facts.add_gap(
                    name, f"{name} of {component} at {flag.source}, which is a variable (write it in `flags`)", flag.source
                )
            else:
                kept[name] = flag
        return kept

    def check_servers(self, servers: Sequence[Flags]) -> None:
        """Note API servers that cannot stand in for each other."""
        sources = {name: flag.source for flags in servers for name, flag in flags.items()}
        if len({flags["etcd-prefix"].text if "etcd-prefix" in flags else "/registry" for flags in servers}) > 1:
            self._facts.add_gap(
                "etcd-prefix", "API servers with different values of etcd-prefix, which share no objects", sources["etcd-prefix"]
            )
        if len({flags["secure-port"].text if "secure-port" in flags else "6443" for flags in servers}) > 1:
            self._facts.add_gap(
                "secure-port", "whether the endpoint knows the different values of secure-port", sources["secure-port"]
            )
        for flags in servers:
            address = flags.get("bind-address")
            if address and parse_host(address.text) == LOCALHOST and not self._version.is_one_process:
                self._facts.add_gap("bind-address", f"bind-address at {address.source}, which no other machine reaches")

    def check_advertised(self, servers: Sequence[Machine]) -> None:
        """Note API servers that share an address, which is the key of their entry (pkg/controlplane/reconcilers/lease.go)."""
        seen: set[str] = set()
        for machine in servers:
            # A file that stands for those of all machines has the address of only one.
            flags = ChainMap(
                self._read_written("machines", machine.name, "flags", API_SERVER),
                self._read_written("flags", API_SERVER),
                *[dict(own.flags) for own in self._sets.get(API_SERVER, {}).get(machine.name, ())],
            )
            address = flags.get(ADVERTISE_ADDRESS)
            if address is None or address.text in ("", "0.0.0.0", "::") or has_variable(address.text):
                continue
            if address.text in seen:
                effect = "one that stops removes their only entry from the Service `kubernetes`, for up to 10 s"
                self._facts.add_gap(ADVERTISE_ADDRESS, f"API servers with the same {ADVERTISE_ADDRESS}: {effect}", address.source)
            seen.add(address.text)

    def _read_written(self, *keys: str) -> dict[str, Setting]:
        return {name.lstrip("-"): flag for name, flag in self._written.get(*keys).read_entries().items()}

    def _combine(self, sets: Sequence[FlagSet], stated: Flags) -> dict[str, Setting]:
        bases = [flag_set for flag_set in sets if flag_set.extent is not Extent.PATCH]
        patches = self._unite([flag_set for flag_set in sets if flag_set.extent is Extent.PATCH], stated)
        return self._unite(bases, {**patches, **stated}) | patches

    def _unite(self, sets: Sequence[FlagSet], overriding: Flags) -> dict[str, Setting]:
        """Return the first value of each flag. Files that contradict each other about one process are a gap."""
        flags: dict[str, Setting] = {}
        for component, own, *_ in sets:
            for name, flag in own.items():
                first = flags.setdefault(name, flag)
                if name == ANONYMOUS and flag.text.lower() in FALSE:  # A check has to suit each server.
                    flags[name] = flag
                if name in overriding or not (is_decisive(name, flag.text) or is_decisive(name, first.text)):
                    continue
                if is_encrypted(first.text) and is_encrypted(flag.text):
                    continue  # SOPS encrypts equal values differently, and the first is a gap already.
                if _normalize(name, first) != _normalize(name, flag):
                    self._facts.add_gap(name, f"different values for {name} of {component}, at {first.source} and {flag.source}")
                elif name not in (LIVENESS, PROBE, GRACE_PERIOD) and any(
                    other.extent is Extent.WHOLE and name not in other.flags for other in sets
                ):
                    self._facts.add_gap(
                        name, f"{name} of {component} at {first.source}, which only some of its files and pods have"
                    )
        return flags


def _drop_conflicting(defaults: Flags, own: Flags) -> dict[str, Setting]:
    """Return an installer's defaults, without those that could be invalid beside a timer that the user has chosen."""
    replaced = [name for group in DEPENDENT_TIMERS if group[0] in own for name in group]
    return {name: flag for name, flag in defaults.items() if name not in replaced}


def _normalize(name: str, flag: Setting) -> object:
    return {*parse_hosts(flag.text)} if name == "etcd-servers" else flag.text
