"""Faults with their times, and the reader of those that users write in stories and procedures."""

import re
from collections.abc import Collection, Iterator, Sequence
from itertools import product
from math import inf, prod
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.description import Duration, GivenStep, read_seconds
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD
from kubeproof.conformance.outages.inputs.steps import Action, Step
from kubeproof.conformance.run.settings.configuration import Keys, reject_key
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.kubernetes.node_losses import has_majority
from kubeproof.impl.control_plane.cluster import API_SERVER

VARIANTS_MAX = 1000
PAST_S = -1e8
"""A process that is down already counts as lost at this time, so that only the lasting effects remain."""
LATENCY_MAX_S = 60.0
STATISTIC = re.compile(r"(mean|average|median|p\d\d(?:\.\d+)?) +(.*)")


class Fault(NamedTuple):
    """What happens to some machines, or to one component on them. Without machines, it hits that component's leader."""

    manner: Manner
    hosts: tuple[str, ...]
    component: str | None = None
    start: float = 0.0
    end: float = inf
    step: Step | None = None
    latency: float = 0.0
    is_ordered: bool = False
    """Whether it belongs to a procedure, and so waits for the steps of that before it."""
    statistic: str = ""
    """What the latency is, such as `mean` or `p99`, unless it is the longest."""
    share: float = 1.0
    """The share of requests that it fails, if its manner fails any."""
    passes_checks: bool = False
    """Whether it spares the requests of /readyz and /livez."""
    is_relieved: bool = False
    """Whether it is a part of a rolling update, in which another pod is ready meanwhile."""
    is_lag: bool = False
    """Whether the watch cache of an API server is late by the latency. Only a sweep has that, so no bound meets it."""

    @property
    def creates(self) -> bool:
        """Whether it only declares a new machine, which is missing from the start whatever its time."""
        return self.step is not None and self.step.action is Action.CREATE

    @property
    def is_drained(self) -> bool:
        """Whether a procedure retires these machines, and so has moved their pods before."""
        return self.is_ordered and self.manner.is_graceful and self.end == inf and self.component is None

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
    "pause": Manner.PAUSED,
    "stall": Manner.STALLED,
    "slow-disk": Manner.SLOW_DISK,
    "slow-link": Manner.SLOW_LINK,
    "cut-peers": Manner.PEERLESS,
    "errors": Manner.FAILING,
    "hang": Manner.HANGING,
}
RESTARTING = ("crash", "restart")
"""The verbs after which a process starts again by itself."""
LAG = "lag"


def plan_step(step: Step, time: float) -> Fault:
    """Return a step as an entry of a schedule."""
    return Fault(Manner.PLANNED, (step.host,), None, time, time, step=step)


def list_steps(schedule: Schedule) -> list[Step]:
    """Return the steps of maintenance in a schedule."""
    return [fault.step for fault in schedule if fault.step]


def require_few_variants(plane: Plane, schedule: Schedule, keys: Keys) -> None:
    """Check that the leaders of a user's schedule can be placed in every way. Raises InvalidKey."""
    if prod(len(_list_choices(plane, fault)) for fault in schedule) > VARIANTS_MAX:
        raise reject_key(keys, "expected fewer steps about a leader: name their machines instead")


def list_targets(steps: Sequence[GivenStep]) -> list[str]:
    """Return the targets of a schedule as they are written."""
    return [target for step in steps for verb in VERBS for target in getattr(step, verb.replace("-", "_"))]


def find_losing_side(plane: Plane, side: Collection[str], voters: Collection[str]) -> tuple[str, ...]:
    """Return the machines that are unreachable when some are cut off from all others. Users stay with the majority of etcd."""
    inside = [member for member in plane.list_running(ETCD) if member.host in side and member.host in voters]
    if has_majority(len(inside), len(voters)):
        return tuple(host.name for host in plane.machines if host.name not in side)
    return tuple(side)


def place_leaders(plane: Plane, schedule: Schedule) -> Iterator[Schedule]:
    """Yield the schedule for each way in which its leaders may be placed."""
    return product(*[_list_choices(plane, fault) for fault in schedule])


def _list_choices(plane: Plane, fault: Fault) -> list[Fault]:
    if fault.hosts or fault.component is None:
        return [fault]
    return [fault._replace(hosts=(host,)) for host in plane.list_hosts(fault.component)]


def read_faults(plane: Plane, step: GivenStep, verb: str, voters: Collection[str], keys: Keys) -> Iterator[Fault]:
    """Yield the faults of a step with one of VERBS that fails no requests, as if it were at the time 0. Raises InvalidKey."""
    length = plane.durations.restart if verb in RESTARTING else inf
    if step.length is not None:
        length = read_seconds(step.length, (*keys, "for"))
    latency = 0.0
    statistic = ""
    if VERBS[verb].is_slow:
        if step.latency is None:
            raise reject_key(keys, f"expected the key `latency` with {verb}, as in `latency: 200ms`")
        latency, statistic = read_latency(step.latency, (*keys, "latency"))
    if step.partition:
        side = dict.fromkeys(host for place in step.partition for host in _find_hosts(plane, place, (*keys, verb)))
        if not (unreachable := find_losing_side(plane, side, voters)):
            raise reject_key((*keys, verb), "expected machines on both sides")
        yield Fault(VERBS[verb], unreachable, None, end=length)
        return
    for target in getattr(step, verb.replace("-", "_")):
        hosts, component = read_target(plane, target, (*keys, verb))
        if VERBS[verb].targets_etcd:
            if component not in (None, ETCD) or (hosts and set(hosts).isdisjoint(plane.list_hosts(ETCD))):
                raise reject_key((*keys, verb), f"expected a member of etcd, got {target!r}")
            component = ETCD
        yield Fault(VERBS[verb], hosts, component, end=length, latency=latency, statistic=statistic)


def read_lag(plane: Plane, step: GivenStep, keys: Keys) -> Iterator[Fault]:
    """Yield the faults of a step with the verb `lag`, as if it were at the time 0. Raises InvalidKey."""
    if step.latency is None:
        raise reject_key(keys, f"expected the key `latency` with {LAG}, as in `latency: 5s`")
    latency, _ = read_latency(step.latency, (*keys, "latency"))
    end = inf if step.length is None else read_seconds(step.length, (*keys, "for"))
    for target in step.lag:
        hosts, component = read_target(plane, target, (*keys, LAG))
        if component not in (None, API_SERVER) or set(hosts).isdisjoint(plane.list_hosts(API_SERVER)):
            raise reject_key((*keys, LAG), f"expected an API server, got {target!r}")
        yield Fault(Manner.PLANNED, hosts, API_SERVER, end=end, latency=latency, is_lag=True)


def repeat_faults(faults: Sequence[Fault], step: GivenStep, keys: Keys) -> list[Fault]:
    """Return the repetitions of the faults of a step with `every` or `times`. Raises InvalidKey."""
    if step.every is None or step.times is None:
        raise reject_key(keys, "expected `every` and `times` together, as in `every: 1m, times: 5`")
    every = read_seconds(step.every, (*keys, "every"))
    if any(fault.step or fault.is_ordered or fault.end - fault.start >= every for fault in faults):
        raise reject_key((*keys, "every"), "expected a fault of a story that ends before it recurs, as in `for: 5s, every: 1m`")
    return [fault.delay(turn * every) for turn in range(1, step.times) for fault in faults]


def read_latency(given: Duration, keys: Keys) -> tuple[float, str]:
    """Return the seconds of a slow disk or link, and the statistic that they are, if any. Raises InvalidKey."""
    statistic = ""
    if found := STATISTIC.fullmatch(str(given).strip()):
        statistic, given = found.groups()
    seconds = read_seconds(given or 0.0, keys)
    if not 0.001 <= seconds <= LATENCY_MAX_S:
        raise reject_key(keys, f"expected a latency from 1ms to {LATENCY_MAX_S:g}s, such as 200ms")
    return seconds, statistic


def read_target(plane: Plane, target: str, keys: Keys) -> tuple[tuple[str, ...], str | None]:
    """Return the machines of a target, which are none for a leader, and its component. Raises InvalidKey."""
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
