"""Builds the records of a `Plane` from the long form of a description (merging/long_form.py)."""

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from kubeproof.conformance.outages.inputs.clients import route_clients
from kubeproof.conformance.outages.inputs.description import Description, GivenEndpoint, GivenMachine, read_seconds
from kubeproof.conformance.outages.inputs.expansion import connect_clients
from kubeproof.conformance.outages.inputs.flags import GATES_FLAG, LIVENESS, read_lease, read_timers
from kubeproof.conformance.outages.inputs.lines import find_source
from kubeproof.conformance.outages.inputs.merging.machines import REPLICAS_MAX
from kubeproof.conformance.outages.inputs.periods import format_seconds
from kubeproof.conformance.outages.inputs.plane import Durations, Plane
from kubeproof.conformance.outages.inputs.readers.facts import Tree
from kubeproof.conformance.outages.inputs.records import (
    DATASTORE,
    ELECTED,
    ENDPOINT,
    ETCD,
    KUBELET,
    Endpoint,
    Health,
    Host,
    Process,
    Setting,
    Source,
    point_to,
)
from kubeproof.conformance.outages.inputs.versions import (
    UNKNOWN,
    VERSIONED,
    Version,
    list_version_keys,
    parse_minor,
    parse_version,
)
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from kubeproof.impl.release import Older

Minors = dict[tuple[str, str], int | None]
"""The minor version of each process, by its machine and its component."""
COORDINATED_BETA = 33


def build_plane(given: Description, tree: Tree) -> Plane:
    """Return the plane of a long form. `tree` is the same with its origins. Raises InvalidKey and InvalidInput."""
    version = parse_version(given.release, given.distribution)
    hosts = [Host(name, machine.zone) for name, machine in given.machines.items()]
    minors = _read_minors(given, version)
    processes = [
        process for name, machine in given.machines.items() for process in _list_processes(name, machine, tree, version, minors)
    ]
    if given.etcd == "managed":
        hosts.append(Host(DATASTORE, "", is_reliable=True))
        processes.append(Process(ETCD, DATASTORE))
    durations = {name: read_seconds(value, ("durations", name)) for name, value in given.durations.items() if name != LIVENESS}
    plane = Plane(
        version,
        tuple(hosts),
        tuple(processes),
        Endpoint("single", ()),
        durations=Durations(**{name.replace("-", "_"): seconds for name, seconds in durations.items()}),
        fencing=None if given.fencing is None else read_seconds(given.fencing, ("fencing",)),
    )
    for component in (API_SERVER, ETCD, *ELECTED):
        if not 1 <= (number := len(plane.list_hosts(component))) <= REPLICAS_MAX:
            raise reject_key((), f"expected {component} on 1 to {REPLICAS_MAX} machines, got {number}")
    plane = replace(plane, processes=tuple(_connect(plane, given, process) for process in processes))
    assert isinstance(given.endpoint, GivenEndpoint)
    plane = connect_clients(plane, given, given.endpoint)
    plane = route_clients(plane, given)
    if plane.endpoint.is_hosted:
        return plane
    return replace(plane, processes=tuple(process for process in plane.processes if process.component != ENDPOINT))


def list_unmodelled(plane: Plane, tree: Tree) -> Iterator[tuple[str, str, Source | None]]:
    """Yield the names, texts and lines of the gaps that follow from the records."""
    version = plane.version
    if version.has(Older.NO_NODE_LEASES):
        yield "release", f"Kubernetes {version.label}, where {Older.NO_NODE_LEASES.sentence}", find_source(tree, ("release",))
    if version.has(Older.NO_OUT_OF_SERVICE) and plane.fencing is not None:
        yield (
            "release",
            f"fencing in Kubernetes {version.label}, where {Older.NO_OUT_OF_SERVICE.sentence}",
            find_source(tree, ("fencing",)),
        )
    grace_s = min(timers.controllers.node_monitor_grace_period for timers in plane.eviction_timers)
    heartbeat_s = plane.eviction_timers[0].node_lease / 4
    if grace_s <= heartbeat_s:
        times = f"{format_seconds(grace_s)} and a heartbeat every {format_seconds(heartbeat_s)}"
        source = _find_flag(plane, CONTROLLER_MANAGER, "node-monitor-grace-period")
        source = source or _find_flag(plane, KUBELET, "nodeLeaseDurationSeconds")
        yield KUBELET, f"healthy nodes flap with a node-monitor-grace-period of {times}", source
    if plane.coordinated:
        if version.minor is not None and version.minor < COORDINATED_BETA:
            yield GATE, f"{GATE} before Kubernetes 1.{COORDINATED_BETA}", _find_flag(plane, plane.coordinated[0], GATES_FLAG)
        for component in (API_SERVER, *plane.coordinated):
            if len({process.timers.is_coordinated for process in plane.list_running(component)}) > 1:
                yield GATE, f"{GATE} on only some replicas of {component}", _find_flag(plane, component, GATES_FLAG)


def _find_flag(plane: Plane, component: str, name: str) -> Source | None:
    sources = [process.flags[name].source for process in plane.list_running(component) if name in process.flags]
    return next((source for source in sources if source.line), None)


def _read_minors(given: Description, version: Version) -> Minors:
    keys_of = {
        (name, str(component)): list_version_keys(name, component)
        for name, machine in given.machines.items()
        for component in machine.runs
        if component in VERSIONED
    }
    known = {key for keys in keys_of.values() for key in keys}
    written = {}
    for key, text in given.versions.items():
        if key not in known:
            raise reject_key(
                ("versions", key), "expected a machine, a component of Kubernetes, or `COMPONENT on MACHINE` that runs it"
            )
        try:
            written[key] = None if text == UNKNOWN else parse_minor(text)
        except ValueError as error:
            raise reject_key(("versions", key), str(error)) from None
    if written and version.minor is None and any(written.keys().isdisjoint(keys) for keys in keys_of.values()):
        raise reject_key(("versions",), "expected `release` too, for the other processes")
    return {process: next((written[key] for key in keys if key in written), version.minor) for process, keys in keys_of.items()}


def _list_processes(name: str, machine: GivenMachine, tree: Tree, version: Version, minors: Minors) -> Iterator[Process]:
    own = tree["machines"][name]
    for component in dict.fromkeys([*machine.runs, *machine.down]):
        values = tree.get("flags", {}).get(component, {}) | own.get("flags", {}).get(component, {})
        minor = minors.get((name, component))
        own_version = parse_version(f"1.{minor}", version.distribution) if minor else version
        timers, flags = read_timers(component, {flag: Setting(*value) for flag, value in values.items()}, own_version)
        if component == API_SERVER and machine.liveness is not None:
            seconds = inf if machine.liveness == "never" else read_seconds(machine.liveness, ("machines", name, LIVENESS))
            timers = timers._replace(liveness=seconds)
        process = Process(component, name, timers=timers, minor=minor, flags=flags, source=own["runs"].source)
        if component in ELECTED:
            process = replace(process, lease=read_lease(component, name, flags))
        if machine.unreachable:
            process = replace(process, health=Health.UNREACHABLE, symptom="NotReady")
        elif component in machine.down:
            symptom, source = own["down"][component]
            process = replace(process, health=Health.DOWN, symptom=symptom, source=source)
        yield process


def _connect(plane: Plane, given: Description, process: Process) -> Process:
    """Give an API server its members, and a client the one API server that it names."""
    if process.component in (ETCD, ENDPOINT):
        return process
    keys = ("machines", process.host, "uses", process.component)
    used = next((names for own, names in given.machines[process.host].uses.items() if own == process.component), None)
    known = plane.list_hosts(ETCD if process.component == API_SERVER else API_SERVER)
    for name in used or ():
        if name not in known:
            raise reject_key(keys, explain_unknown_value(name, known))
    if process.component == API_SERVER:
        if used is None:
            used = [process.host] if process.host in known else known
        return replace(process, members=tuple(name for name in known if name in used))
    if used is None:
        return process
    if len(used) != 1:
        raise reject_key(keys, "expected one machine: a client knows no second API server")
    return replace(process, endpoint=point_to(used[0]))
