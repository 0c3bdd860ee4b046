"""The bounds against the simulation, on random control planes whose machines differ and of which parts are down already."""

import re
from dataclasses import replace
from fractions import Fraction
from itertools import permutations, product
from math import inf
from random import Random

import pytest

from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.bounds.servers import ServerBounds
from kubeproof.conformance.outages.inputs.description import GivenStep
from kubeproof.conformance.outages.inputs.failures import read_scripted
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.inputs.records import ELECTED, ETCD, KUBELET, Health, point_to
from kubeproof.conformance.outages.result import Checker
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.impl.control_plane.cluster import API_SERVER
from tests.conformance.outages.clusters import change, format_results, make_zones, read
from tests.sampling import sample

NODES = ("cp-1", "cp-2", "cp-3")
NEVER_S = 130
"""With these timers, the slowest recovery is a dead connection, then a restart, then a takeover."""


def draw_some(random, names):
    return sorted(random.sample(names, random.randint(1, len(names))))


def draw_endpoint(random):
    check = {"every": random.choice([1, 4]), "failures": 2, "path": random.choice(["/readyz", "/readyz", "tcp", "ping", "none"])}
    check["sequential"] = check["every"] == 1
    balancer = {"check": check, "closes-connections": random.random() < 0.5}
    election = {"lease-duration": random.choice([5, 15]), "renew-deadline": 3, "retry-period": 1}
    return random.choice(
        [
            balancer,
            balancer | {"backends": draw_some(random, NODES)},
            balancer | {"machines": draw_some(random, NODES), "vrrp": random.choice([{}, {"process": 8}])},
            {"kind": "vip", "check": check | {"path": random.choice(["/readyz", "ping"])}, "vrrp": random.choice([None, {}])},
            {"kind": "lease", "election": election, "through": random.choice(["local", "local", "service"])},
            {"kind": "etcd-session", "election": {"lease-duration": 15}},
            {"kind": "single", "backends": [random.choice(NODES)]},
        ]
    )


def vary(random, plane, process):
    """Return a process with other timers and addresses."""
    timers = process.timers
    if process.component == ETCD:
        return replace(process, timers=timers._replace(etcd_election=2.5))
    if process.component == API_SERVER:
        members = tuple(draw_some(random, plane.list_hosts(ETCD)))
        return replace(process, members=members, timers=timers._replace(liveness=random.choice([20, inf])))
    if process.component in ELECTED:
        election = Timing(*map(Fraction, random.choice([(8, 4, 1), (30, 20, 4)])))
        endpoint = random.choice([plane.node_endpoint, point_to(random.choice(NODES))])
        return replace(process, timers=timers._replace(election=election), endpoint=endpoint)
    return process


def draw_plane(random, plane):
    lost = random.choice(NODES) if random.random() < 0.1 else None
    processes = []
    for usual in plane.processes:
        process = vary(random, plane, usual) if random.random() < 0.3 else usual
        if process.host == lost:
            process = replace(process, health=Health.UNREACHABLE)
        elif process.host not in plane.workers and random.random() < 0.08:
            process = replace(process, health=Health.DOWN)
        if process.component not in ELECTED or random.random() < 0.8:
            processes.append(process)
    return replace(plane, processes=tuple(processes))


def draw_steps(random, plane):
    for at in [0, *random.sample(range(30), random.randint(0, 1))]:
        process = random.choice([own for own in plane.processes if own.component != KUBELET])
        verb = random.choice(["lose", "stop", "silence", "isolate", *(["stall"] if process.component == ETCD else [])])
        target = random.choice([process.host, f"{process.component} on {process.host}"])
        yield GivenStep(at, random.choice([None, None, 3, 12, 35]), **{verb: [target]})


def draw_case(folder, seed):
    random = Random(seed)
    zones = make_zones(1, 1, 1, workers=1) | random.choice([{}, {}, {"d": {"etcd": 2}}])
    keys = random.choice([{}, {"service-clients": True}, {"operators": {"own": {"replicas": 2}}}])
    keys |= random.choice([{}, {}, {"node-endpoint": "local"}])
    spec = read(folder, zones=zones, endpoint=draw_endpoint(random), durations={"liveness": 20}, **keys)
    plane = draw_plane(random, spec.plane)
    return replace(spec, plane=plane), read_scripted(plane, "drawn", [*draw_steps(random, plane)])


def list_disagreements(spec, failure, seed):
    """A bound covers every placement of leaders and connections, so one that says "never" needs only one such placement."""
    bounds = {name: bound for name, bound in bound_failure(spec, failure).items() if not bound.profile}
    finite = {name: bound.worst.length for name, bound in bounds.items() if bound.worst.end < inf and not bound.delay}

    def run(names, seconds, again_at=None, **choices):
        # A simulation ends at the first recovery. A fault that hits nothing shows whether that lasts.
        schedule = failure.schedule
        if again_at:
            schedule += (Fault(Manner.RESET, ("worker-3",), KUBELET, again_at),)
        seen = simulate(spec.plane, schedule, Goal(tuple(names), (), schedule[-1].start + seconds, **choices), seed, Limits())
        return {name: find_longest(periods).length for name, periods in seen.outages.items()}

    order = tuple(Random(seed).sample(NODES, seed % 3))
    ends = [failure.schedule[-1].start, *[period.end for name in finite for period in bounds[name].periods]]
    again_at = max(ends) + 10 if seed % 5 == 4 else None
    lengths = run(finite, max(finite.values(), default=0) + 10, again_at, is_unlucky=seed % 2 == 0, order=order)
    for name, seconds in lengths.items():
        # Without an outage, the simulation has the time until the next write or renewal.
        pause_s = max([float(own.timers.election.retry_period) for own in spec.plane.list_processes(name)], default=0) + 1
        if seconds > max(finite[name], len(failure.schedule) * pause_s):
            yield name, seconds, bounds[name].worst
    endless = [name for name, bound in bounds.items() if bound.worst.end == inf]
    for again_at, order in product([None, NEVER_S], [(), *permutations(NODES)]):
        if endless:
            lengths = run(endless, NEVER_S, again_at, is_unlucky=True, order=order)
            endless = [name for name, seconds in lengths.items() if seconds < inf]
    for name in endless:
        yield name, "recovers", bounds[name].worst


@pytest.mark.parametrize("seed", sample(range(400), range(4)))
def test_never_agrees_with_the_simulation_and_no_time_exceeds_its_bound(tmp_path, seed):
    assert [*list_disagreements(*draw_case(tmp_path, seed), seed)] == []


@pytest.mark.parametrize("every", [2, 20])
def test_a_leader_leaves_a_server_without_etcd_by_its_restart_if_the_checks_are_faster(tmp_path, every):
    endpoint = {"check": {"every": every}, "used-by": ELECTED}
    spec = read(tmp_path, endpoint=endpoint, durations={"liveness": "never"}, story=[{"lose": "etcd on cp-1"}])
    assert not [*list_disagreements(spec, *spec.scripted, 0)]


def test_bounds_that_forget_a_member_that_is_down_are_found(tmp_path, monkeypatch):
    def list_only_new_faults(self, host, component):
        return [fault for fault in self.schedule if fault.hits(host, component)]

    spec = change(read(tmp_path, story=[{"lose": "cp-1"}]), ETCD, ["cp-2"], health=Health.DOWN)
    assert not [*list_disagreements(spec, *spec.scripted, 0)]
    monkeypatch.setattr(ServerBounds, "list_faults", list_only_new_faults)
    assert {seconds for _, seconds, _ in list_disagreements(spec, *spec.scripted, 0)} == {inf}


@pytest.mark.parametrize("seed", sample(range(150), range(3)))
def test_what_never_recovers_is_a_violation_with_a_table(tmp_path, seed):
    spec, failure = draw_case(tmp_path, seed)
    result = Checker(spec, 0, Limits()).check("drawn", failure)
    assert (result.verdict == "violated") == (re.match("VIOLATED .* permanently", format_results([result])) is not None)
