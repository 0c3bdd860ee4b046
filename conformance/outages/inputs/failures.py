"""The failures that are tried: each kind on each machine or zone, but only once for equal ones, and optionally their pairs.

Machines whose processes have the same health, timers, addresses and clients share one row, which shows the worst of them, and
so do equal zones. A process that is already down stays down in every row.

If the description gives a machine no zone, it does not form one of its own. The loss of a zone spares it, and the result says
so. If the other files leave it open, as when only some Nodes of a dump have the label `topology.kubernetes.io/zone`, the
failure of a zone might hit that machine too. Such a row can be `VIOLATED`, but is otherwise `UNKNOWN`.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import combinations
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.description import GivenStep, read_seconds
from kubeproof.conformance.outages.inputs.faults import (
    VERBS,
    Fault,
    Schedule,
    find_losing_side,
    list_steps,
    list_targets,
    read_latency,
)
from kubeproof.conformance.outages.inputs.growth import add_machines
from kubeproof.conformance.outages.inputs.lasting import LASTING, PROCESS_LOSS, fail_processes
from kubeproof.conformance.outages.inputs.liveness import restart_paused
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import format_latency, format_seconds
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.procedures import Procedure, lay_out, read_procedure
from kubeproof.conformance.outages.inputs.records import ETCD, KUBELET, SERVING, Health, Host
from kubeproof.conformance.outages.inputs.revisions import add_first
from kubeproof.conformance.outages.inputs.steps import Action
from kubeproof.conformance.run.settings.configuration import Keys, reject_key
from kubeproof.conformance.run.settings.failures import OUTAGES, explain_unknown_failure, find_id
from kubeproof.impl.control_plane.cluster import API_SERVER

KINDS = (
    *("process", "machine", "silent-machine", "worker", "zone", "partition", "disk-stall"),
    *("slow-disk", "slow-link", "returning-member"),
    *("rolling-restart", "rolling-upgrade", "member-replacement", "cold-start"),
    *LASTING,
)
"""The ids of the kinds, in the order of the rows. run/settings/failures.py has the names that users write."""
PLANNED = ("rolling-restart", "rolling-upgrade", "member-replacement")
"""An administrator does only one of these at a time."""
LOSSES = ("machine", "silent-machine", "worker", PROCESS_LOSS)
OF_ZONES = ("zone", "partition", "cold-start")
STALL_S = 12.0
SLOW = ("slow-disk", "slow-link")
"""These have no usual latency, so they are tried only on request."""


class Kind(NamedTuple):
    """An entry of `failures`. Its seconds are the length of a stall or an absence, or a latency."""

    name: str
    seconds: float = STALL_S
    is_requested: bool = True
    statistic: str = ""

    @property
    def is_implied(self) -> bool:
        """Whether it is a lasting fault of a process that the user has not asked for. Such a fault is part of no pair."""
        return self.name in LASTING and not self.is_requested


class Maintenance(NamedTuple):
    """The procedures of a cluster."""

    replacement: str = "kubeadm"
    """The shipped one that `member-replacement` runs."""
    origin: str = "assumed"
    is_self_hosted: bool = False
    """Whether the controller that runs that uses the API of this cluster."""
    own: Mapping[str, Sequence[GivenStep]] = {}


class Failure(NamedTuple):
    """A row of the table."""

    name: str
    kinds: tuple[str, ...]
    parts: tuple[Schedule, ...]
    """One schedule, or two of which either may start at any time during the other."""
    equals: Mapping[str, Sequence[str]] = {}
    """For a machine that fails alone, all those that it stands for."""
    steps: Sequence[GivenStep] = ()
    """A schedule as the user wrote it. In a changed cluster, its zones have other machines."""
    procedure: Procedure | None = None
    """What the last part was laid out from, if that has steps of maintenance."""
    beside: str = ""
    """The name of the failure that a procedure is paired with."""
    pair_clause: str = ""
    is_implied: bool = False
    """The same as for its kind."""
    within: tuple[str, ...] = ()
    """For a lasting fault of a process, the names of the other rows in which that process or its machine is lost."""

    @property
    def clause(self) -> str:
        """Its name in words that can follow "if"."""
        if self.pair_clause:
            return self.pair_clause
        if not self.kinds:
            return f'"{self.name}" happens'
        if self.kinds[0] in LASTING:
            return self.name
        match self.kinds[0]:
            case "process" | "silent-machine" | "partition" | "returning-member":
                return self.name
            case "machine" | "worker" | "zone" | "member-replacement":
                return f"you {self.name}"
            case "disk-stall":
                return f"the {self.name}"
            case "cold-start" | "rolling-restart" | "rolling-upgrade" | "slow-disk" | "slow-link":
                return f"there is a {self.name}"
        return f'you run "{self.name}"'

    @property
    def hits_zone(self) -> bool:
        """Whether its machines are chosen by their zone."""
        is_scripted = any("zone " in target for target in list_targets(self.steps))
        return is_scripted or not {"zone", "partition"}.isdisjoint(self.kinds)

    @property
    def is_process_loss(self) -> bool:
        """Whether one process stays down, and nothing else happens."""
        return self.kinds == (PROCESS_LOSS,)

    @property
    def is_story(self) -> bool:
        """Whether it is an entry of `stories`."""
        return bool(self.steps)

    @property
    def schedule(self) -> Schedule:
        """Its faults, if all parts start together."""
        return tuple(fault for part in self.parts for fault in part)


class _Instance(NamedTuple):
    """A single failure. Those with the same `shape` differ only in the names of their machines and zones."""

    failure: Failure
    shape: Hashable
    zone: str | None = None
    host: str | None = None


def read_kind(text: str, keys: Keys) -> Kind:
    """Read an entry of `failures`, such as `zone_loss` or `disk_stall 12s`. Raises InvalidKey."""
    written, _, length = text.strip().partition(" ")
    name = find_id(OUTAGES, written)
    if name not in KINDS:
        raise reject_key(keys, explain_unknown_failure(OUTAGES, written, KINDS))
    if name in SLOW:
        seconds, statistic = read_latency(length, keys)
        return Kind(name, seconds, statistic=statistic)
    if length and name not in ("disk-stall", "returning-member"):
        raise reject_key(keys, f"expected {written} without a time: a step in `stories` can end a failure, with `for`")
    return Kind(name, read_seconds(length, keys)) if length else Kind(name)


def is_usual(plane: Plane, kind: str) -> bool:
    """Whether a kind is tried if the user names none."""
    if kind == "returning-member":  # With PreVote, its return changes nothing.
        return not all(member.timers.has_pre_vote for member in plane.list_processes(ETCD))
    # That a cluster does not survive its only zone is no news.
    return kind not in SLOW and (kind not in ("zone", "partition") or len(plane.named_zones) > 1)


def read_scripted(plane: Plane, name: str, steps: Sequence[GivenStep]) -> Failure:
    """Read an entry of `stories`. Raises InvalidKey."""
    story = read_procedure(plane, name, steps, ("stories", name), is_story=True)
    schedule = restart_paused(plane, lay_out(plane, story.entries))
    return Failure(name, (), (schedule,), steps=steps, procedure=story if list_steps(story.entries) else None)


def revise(plane: Plane, failure: Failure, procedure: Procedure) -> Failure:
    """Return a row with another procedure. A new machine also fails with its zone."""
    parts = failure.parts[:-1]
    if not set(failure.kinds).isdisjoint(OF_ZONES):
        for step in list_steps(procedure.entries):
            if step.action is Action.CREATE:
                parts = tuple(tuple(_include(fault, step.value, step.host) for fault in part) for part in parts)
    return failure._replace(parts=(*parts, lay_out(plane, procedure.entries)), procedure=procedure)


def _include(fault: Fault, old: str, new: str) -> Fault:
    return fault._replace(hosts=(*fault.hosts, new)) if old in fault.hosts and new not in fault.hosts else fault


def list_failures(
    plane: Plane, kinds: Sequence[Kind], traits: Mapping[str, Hashable], faults: int, maintenance: Maintenance
) -> list[Failure]:
    """Return the single failures, and with two `faults` also their pairs. `traits` is what workloads can tell of each node.

    Raises InvalidKey for a mistake in the user's procedures.
    """
    roles = _classify_hosts(plane)
    instances = [instance for kind in kinds for instance in _list_instances(plane, kind, roles, traits, maintenance)]
    distinct: dict[Hashable, Failure] = {}
    for instance in instances:
        distinct.setdefault(instance.shape, instance.failure)
    losses = [failure for failure in distinct.values() if failure.kinds[0] in LOSSES]
    distinct |= {shape: _add_losses(failure, losses) for shape, failure in distinct.items() if failure.kinds[0] in LASTING}
    shipped = [failure for failure in distinct.values() if failure.procedure]
    for name, steps in maintenance.own.items():
        procedure = read_procedure(plane, name, steps, ("procedures", name))
        distinct[name] = Failure(name, (f"procedure {name}",), (lay_out(plane, procedure.entries),), procedure=procedure)
    if faults == 1:
        return [*distinct.values()]
    for one, other in combinations([instance for instance in instances if not instance.failure.is_implied], 2):
        shape = frozenset((one.shape, other.shape)), one.zone == other.zone, one.host == other.host
        if shape not in distinct and _can_coincide(one, other):
            distinct[shape] = _join(plane, one.failure, other.failure)
    unplanned = [kind for kind in kinds if kind.name not in PLANNED and not kind.is_implied]
    pairs = []
    for failure in (*shipped, *[distinct[name] for name in maintenance.own]):
        others = [] if failure in shipped else _fail_named_machines(plane, failure, unplanned, traits)
        pairs += [_join(plane, failure, other) for other in (*others, *_fail_new_machines(plane, failure, unplanned))]
    return [*distinct.values(), *pairs]


def _add_losses(failure: Failure, losses: Sequence[Failure]) -> Failure:
    own = failure.schedule[0]
    nearby = [loss for loss in losses if loss.parts[0][0].hosts == own.hosts and loss is not failure]
    within = [loss.name for loss in nearby if any(fault.component in (None, own.component) for fault in loss.schedule)]
    return failure._replace(within=tuple(within))


def _fail_named_machines(plane: Plane, own: Failure, kinds: Sequence[Kind], traits: Mapping[str, Hashable]) -> list[Failure]:
    """Return the failures to pair with a user's procedure. A machine that it names equals no other."""
    named = {host for fault in own.schedule for host in fault.hosts} | {step.value for step in list_steps(own.schedule)}
    roles = _classify_hosts(plane)
    roles |= {host: -number for number, host in enumerate(plane.hosts, 1) if host.name in named}
    distinct: dict[Hashable, Failure] = {}
    for kind in kinds:
        for instance in _list_instances(plane, kind, roles, traits, Maintenance()):
            distinct.setdefault(instance.shape, instance.failure)
    return [*distinct.values()]


def _fail_new_machines(plane: Plane, failure: Failure, kinds: Sequence[Kind]) -> Iterator[Failure]:
    grown = add_machines(plane, list_steps(failure.schedule))
    for host in grown.hosts[len(plane.hosts) :]:
        for kind in kinds:
            yield from (Failure(name, (kind.name,), (schedule,)) for name, schedule in _fail_host(grown, kind, host))


def _can_coincide(one: _Instance, other: _Instance) -> bool:
    kinds = {*one.failure.kinds, *other.failure.kinds}
    return not kinds.issubset(PLANNED)


def _join(plane: Plane, one: Failure, other: Failure) -> Failure:
    pair = Failure(f"{one.name} + {other.name}", one.kinds + other.kinds, one.parts + other.parts, {**one.equals, **other.equals})
    pair = pair._replace(pair_clause=f"{one.clause} and {other.clause}")
    for planned, accident in ((one, other), (other, one)):
        if planned.procedure:
            return revise(plane, pair._replace(parts=accident.parts + planned.parts, beside=accident.name), planned.procedure)
    return pair


def _classify_hosts(plane: Plane) -> dict[Host, int]:
    """Number the machines so that two have the same number only if swapping them leaves all records as they are."""
    records: dict[str, set[Hashable]] = {host.name: set() for host in plane.hosts}
    groups = {frozenset(endpoint.backends) for endpoint in (plane.endpoint, *plane.clients.values())}
    groups |= {frozenset(endpoint.fallback or ()) for endpoint in (*plane.writers.values(), *plane.node_endpoints)}
    for process in plane.processes:
        minor = process.minor if process.component in plane.coordinated else None  # Only such an election depends on versions.
        if process.is_local:
            records[process.host].add(replace(process, host="", minor=minor, members=(), endpoint=None))
        else:
            records[process.host].add(replace(process, host="", minor=minor, members=tuple(sorted(process.members))))
            groups.add(frozenset(process.endpoint.backends if process.endpoint else process.members))
    numbers: dict[Hashable, int] = {}
    roles = {}
    for host in plane.hosts:
        role = frozenset(records[host.name]), frozenset(group for group in groups if host.name in group)
        roles[host] = numbers.setdefault(role, len(numbers))
    return roles


def _list_instances(
    plane: Plane, kind: Kind, roles: Mapping[Host, int], traits: Mapping[str, Hashable], maintenance: Maintenance
) -> Iterator[_Instance]:
    shapes = {
        zone: frozenset(Counter((roles[host], traits.get(host.name)) for host in hosts).items())
        for zone, hosts in plane.zones.items()
    }
    if kind.name == "cold-start":
        fault = Fault(Manner.RESET, tuple(host.name for host in plane.machines), end=plane.durations.restart)
        yield _Instance(Failure("cold start", (kind.name,), ((fault,),)), kind)
    if kind.name in SLOW and len(members := plane.list_hosts(ETCD)) > 1:
        name, schedule = _slow_down(kind, members, "each member")
        yield _Instance(Failure(name, (kind.name,), (schedule,)), kind)
    for zone, hosts in plane.zones.items():
        if zone and kind.name in ("zone", "partition"):
            for name, fault in _fail_zone(plane, kind, zone):
                cut = frozenset(Counter(shapes[plane.by_name[host].zone] for host in fault.hosts).items())
                yield _Instance(Failure(name, (kind.name,), ((fault,),)), (kind, cut), zone)
        for role in dict.fromkeys(roles[host] for host in hosts):
            equals = [host.name for host in plane.hosts if roles[host] == role]
            # A pair needs two machines of a role in each zone.
            for host in [host for host in hosts if roles[host] == role][:2]:
                for number, (name, schedule) in enumerate(_fail_host(plane, kind, host)):
                    failure = Failure(name, (kind.name,), (schedule,), {host.name: equals}, is_implied=kind.is_implied)
                    yield _Instance(failure, (kind, role, number), zone, host.name)
                for name, procedure in _maintain_host(plane, kind, host.name, maintenance):
                    failure = Failure(name, (kind.name,), (), {host.name: equals})
                    yield _Instance(revise(plane, failure, procedure), (kind, role), zone, host.name)


def _fail_zone(plane: Plane, kind: Kind, zone: str) -> Iterator[tuple[str, Fault]]:
    inside = tuple(host.name for host in plane.zones[zone])
    if kind.name == "zone":
        yield f"lose zone {zone}", Fault(Manner.SILENT, inside)
    elif len(plane.zones) > 1:
        unreachable = find_losing_side(plane, inside, plane.list_hosts(ETCD))
        name = f"zone {zone} is cut off" if unreachable == inside else f"only zone {zone} is reachable"
        yield name, Fault(Manner.ISOLATED, unreachable)


def _slow_down(kind: Kind, hosts: Sequence[str], owner: str) -> tuple[str, Schedule]:
    faults = [Fault(VERBS[kind.name], (host,), ETCD, latency=kind.seconds, statistic=kind.statistic) for host in hosts]
    latency = f"{kind.statistic} {format_latency(kind.seconds)}".lstrip()
    return f"{VERBS[kind.name].value} of {owner} ({latency})", tuple(faults)


def _fail_host(plane: Plane, kind: Kind, host: Host) -> Iterator[tuple[str, Schedule]]:
    """Yield the failures of a kind on a machine. A rolling change waits for each machine to recover, so one stands for all."""
    hosts = (host.name,)
    restart_s = plane.durations.restart
    processes = filter(None, [plane.get(host.name, component) for component in plane.list_components(host.name)])
    running = [process.component for process in processes if process.health is Health.UP]
    if not running:
        return
    match kind.name:
        case "process":
            for component in running:
                if component != KUBELET:
                    yield f"{component} crashes on {host.name}", (Fault(Manner.RESET, hosts, component, end=restart_s),)
        case lasting if lasting in LASTING:
            yield from fail_processes(plane, lasting, host.name, running)
        case _ if host.name in plane.workers:
            if kind.name == "worker":
                yield f"lose {host.name}", (Fault(Manner.SILENT, hosts),)
        case "machine":
            yield f"lose {host.name}", (Fault(Manner.RESET, hosts),)
        case "silent-machine":
            yield f"{host.name} goes silent", (Fault(Manner.SILENT, hosts),)
        case "disk-stall" if ETCD in running:
            name = f"disk of {host.name} stalls for {format_seconds(kind.seconds)}"
            yield name, (Fault(Manner.STALLED, hosts, ETCD, end=kind.seconds),)
        case "slow-disk" | "slow-link" if ETCD in running:
            yield _slow_down(kind, hosts, host.name)
        case "returning-member" if ETCD in running and len(plane.list_hosts(ETCD)) > 1:
            name = f"etcd on {host.name} is cut off for {format_seconds(kind.seconds)}"
            yield name, (Fault(Manner.ISOLATED, hosts, ETCD, end=kind.seconds),)
        case "rolling-restart":
            yield f"rolling restart, at {host.name}", (Fault(Manner.GRACEFUL, hosts, end=restart_s),)


def _maintain_host(plane: Plane, kind: Kind, host: str, maintenance: Maintenance) -> Iterator[tuple[str, Procedure]]:
    """Yield the shipped procedure of a kind for a machine, with the name of its row."""
    running = {own.component for component in (ETCD, *SERVING) if (own := plane.get(host, component)) and own.health is Health.UP}

    def run(name: str, origin: str, *, needs_api: bool = False) -> Procedure:
        step = GivenStep(run=[f"{name} on {host}"], needs="api" if needs_api else None)
        return read_procedure(plane, name, [step], ("failures",))._replace(origin=origin, is_requested=kind.is_requested)

    if kind.name == "rolling-upgrade" and running:
        yield f"rolling upgrade, at {host}", run(f"{plane.version.distribution}-upgrade", "assumed")
    elif kind.name == "member-replacement" and ETCD in running:
        if plane.get(host, API_SERVER):
            procedure = run(maintenance.replacement, maintenance.origin, needs_api=maintenance.is_self_hosted)
        else:
            procedure = run("etcd", "assumed")
        # The only member cannot leave first.
        yield f"replace the member {host}", add_first(plane, procedure) if len(plane.list_hosts(ETCD)) == 1 else procedure
