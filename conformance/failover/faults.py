"""Faults with their times, and the reader of the fault schedules that users write under `stories`."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from enum import Enum
from itertools import product
from math import inf, prod
from typing import NamedTuple

from kubeproof.conformance.failover.description import GivenStep, read_seconds
from kubeproof.conformance.failover.plane import Plane
from kubeproof.conformance.failover.records import ELECTED, ENDPOINT, ETCD
from kubeproof.conformance.failover.steps import Step
from kubeproof.conformance.run.configuration import Keys, reject_key
from kubeproof.conformance.run.names import explain_unknown_value
from kubeproof.conformance.systems.kubernetes.outages import has_majority

VARIANTS_MAX = 1000


class Manner(Enum):
    """How a fault looks to others."""

    RESET = "reset"
    """Processes end, and their connections are reset."""
    GRACEFUL = "graceful"
    """The same after SIGTERM."""
    SILENT = "silent"
    """Processes end, and packets are dropped."""
    ISOLATED = "isolated"
    """Processes run on, and packets are dropped."""
    STALLED = "stalled"
    """The disk of etcd completes no write."""
    PLANNED = "planned"
    """It is a step of maintenance, which takes no time and hits no process."""

    @property
    def ends_processes(self) -> bool:
        """Whether processes have to start again afterwards."""
        return self in (Manner.RESET, Manner.GRACEFUL, Manner.SILENT)

    @property
    def drops_packets(self) -> bool:
        """Whether peers notice it only by a timeout."""
        return self in (Manner.SILENT, Manner.ISOLATED)


class Fault(NamedTuple):
    """What happens to some machines, or to one component on them. Without machines, it hits that component's leader."""

    manner: Manner
    hosts: tuple[str, ...]
    component: str | None = None
    start: float = 0.0
    end: float = inf
    step: Step | None = None

    def hits(self, host: str, component: str) -> bool:
        """Whether it concerns a process."""
        return host in self.hosts and self.component in (None, component) and self.step is None

    def delay(self, seconds: float) -> Fault:
        """Return the same fault at a later time."""
        return self._replace(start=self.start + seconds, end=self.end + seconds)


Schedule = tuple[Fault, ...]
VERBS = {
    "crash": Manner.RESET,
    "restart": Manner.GRACEFUL,
    "lose": Manner.RESET,
    "stop": Manner.GRACEFUL,
    "silence": Manner.SILENT,
    "isolate": Manner.ISOLATED,
    "partition": Manner.ISOLATED,
    "stall": Manner.STALLED,
}
RESTARTING = ("crash", "restart")
"""The verbs after which a process starts again by itself."""


def plan_step(step: Step, time: float) -> Fault:
    """Return a step as an entry of a schedule."""
    return Fault(Manner.PLANNED, (step.host,), None, time, time, step=step)


def list_steps(schedule: Schedule) -> list[Step]:
    """Return the steps of maintenance in a schedule."""
    return [fault.step for fault in schedule if fault.step]


def read_schedule(plane: Plane, steps: Sequence[GivenStep], keys: Keys) -> Schedule:
    """Return the faults of a user's schedule, in the order of time. Raises InvalidKey."""
    schedule = [fault for number, step in enumerate(steps) for fault in _read_step(plane, step, (*keys, number))]
    if not schedule:
        raise reject_key(keys, "expected steps, such as {at: 0s, lose: cp-1}")
    if prod(len(_list_choices(plane, fault)) for fault in schedule) > VARIANTS_MAX:
        raise reject_key(keys, "expected fewer steps about a leader: name their machines instead")
    return tuple(sorted(schedule, key=lambda fault: fault.start))


def list_targets(steps: Sequence[GivenStep]) -> list[str]:
    """Return the targets of a schedule as they are written."""
    return [target for step in steps for verb in VERBS for target in getattr(step, verb)]


def find_losing_side(plane: Plane, side: Collection[str]) -> tuple[str, ...]:
    """Return the machines that are unreachable when some are cut off from all others. Users stay with the majority of etcd."""
    voters = [member for member in plane.list_running(ETCD) if member.host in side]
    if has_majority(len(voters), len(plane.list_hosts(ETCD))):
        return tuple(host.name for host in plane.machines if host.name not in side)
    return tuple(side)


def place_leaders(plane: Plane, schedule: Schedule) -> Iterator[Schedule]:
    """Yield the schedule for each way in which its leaders may be placed."""
    return product(*[_list_choices(plane, fault) for fault in schedule])


def _list_choices(plane: Plane, fault: Fault) -> list[Fault]:
    if fault.hosts or fault.component is None:
        return [fault]
    return [fault._replace(hosts=(host,)) for host in plane.list_hosts(fault.component)]


def _read_step(plane: Plane, step: GivenStep, keys: Keys) -> Iterator[Fault]:
    verbs = [verb for verb in VERBS if getattr(step, verb)]
    if len(verbs) != 1:
        raise reject_key(keys, f"expected one of {', '.join(VERBS)}, got {len(verbs)}")
    [verb] = verbs
    start = read_seconds(step.at, (*keys, "at"))
    length = plane.durations.restart if verb in RESTARTING else inf
    if step.length is not None:
        length = read_seconds(step.length, (*keys, "for"))
    if step.partition:
        side = dict.fromkeys(host for place in step.partition for host in _find_hosts(plane, place, (*keys, verb)))
        if not (unreachable := find_losing_side(plane, side)):
            raise reject_key((*keys, verb), "expected machines on both sides")
        yield Fault(VERBS[verb], unreachable, None, start, start + length)
        return
    for target in getattr(step, verb):
        hosts, component = _read_target(plane, target, (*keys, verb))
        if VERBS[verb] is Manner.STALLED:
            if component not in (None, ETCD) or (hosts and set(hosts).isdisjoint(plane.list_hosts(ETCD))):
                raise reject_key((*keys, verb), f"expected a member of etcd, got {target!r}")
            component = ETCD
        yield Fault(VERBS[verb], hosts, component, start, start + length)


def _read_target(plane: Plane, target: str, keys: Keys) -> tuple[tuple[str, ...], str | None]:
    match target.split():
        case ["leader", component]:
            elected = [name for name in (ETCD, *ELECTED, *plane.operators) if plane.list_hosts(name)]
            if component not in elected:
                raise reject_key(keys, explain_unknown_value(component, elected))
            return (), component
        case ["endpoint"] if ENDPOINT not in plane.by_name:
            return tuple(plane.list_hosts(ENDPOINT)) or (ENDPOINT,), ENDPOINT
        case [component, "on", *place]:
            hosts = _find_hosts(plane, " ".join(place), keys)
            present = dict.fromkeys(name for host in hosts for name in plane.list_components(host))
            if component not in present:
                raise reject_key(keys, explain_unknown_value(component, present))
            return hosts, component
    return _find_hosts(plane, target, keys), None


def _find_hosts(plane: Plane, place: str, keys: Keys) -> tuple[str, ...]:
    places = {"everything": plane.machines, "control-plane": [host for host in plane.machines if host.name not in plane.workers]}
    if workers := [host for host in plane.machines if host.name in plane.workers]:
        places["workers"] = workers
    places |= {f"zone {zone}": hosts for zone, hosts in plane.zones.items() if zone}
    places |= {host.name: [host] for host in plane.hosts}
    if place not in places:
        raise reject_key(keys, explain_unknown_value(place, places))
    return tuple(host.name for host in places[place])
