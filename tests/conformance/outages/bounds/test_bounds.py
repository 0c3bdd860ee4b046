"""The bounds against their oracles: simulations of generated clusters and stories, and a whole cluster with pods."""

from math import inf
from random import Random

import pytest

from kubeproof.conformance.outages.bounds import routing
from kubeproof.conformance.outages.bounds.outages import bound_failure, bound_schedule
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.result import Checker
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.client.requests import DEPLOYMENTS, create
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.bugs import AS_RELEASED
from kubeproof.impl.control_plane.cluster import Cluster, Options
from kubeproof.impl.control_plane.operations import turn_off
from kubeproof.impl.release import Release
from kubeproof.impl.sim.world import World
from tests.conformance.outages.clusters import KEEPING, MANAGER, SCHEDULER, check, make_workload, make_zones, read, tolerate
from tests.sampling import sample


def generate_cluster(random):
    check = {
        "every": random.choice([1, 5, 10]),
        "failures": random.randint(1, 3),
        "path": random.choice(["/readyz", "ping", "tcp"]),
    }
    endpoint = {
        "kind": random.choice(["balancer", "dns", "vip", "local", "single"]),
        "check": check | {"successes": random.randint(1, 2)},
        "closes-connections": random.random() < 0.5,
        "used-by": random.sample([MANAGER, SCHEDULER], random.randint(0, 2)),
    }
    timing = random.choice([(15, 10, 2), (8, 4, 1), (40, 30, 4)])
    names = ("leader-elect-lease-duration", "leader-elect-renew-deadline", "leader-elect-retry-period")
    flags = {
        random.choice([MANAGER, SCHEDULER]): dict(zip(names, timing, strict=True)),
        "etcd": {"election-timeout": random.choice([1000, 2500])},
        "kube-apiserver": {"shutdown-delay-duration": random.choice([0, 0, 8])},
    }
    zones = make_zones(*random.choice([(1, 1, 1), (1, 1, 1), (2, 1), (1, 1), (1, 0), (2, 2, 1)]))
    etcd = random.choice(["stacked", "stacked", {"external": {"a": 1, "b": 1, "c": 1}}])
    return {"zones": zones, "etcd": etcd, "endpoint": endpoint, "flags": flags, "durations": {"restart": random.choice([1, 10])}}


def generate_story(random, plane):
    hosts = [host for host in plane.hosts if host.name not in plane.workers]
    steps = []
    for at in [0, *random.sample(range(30), random.randint(0, 2))]:
        host = random.choice(hosts)
        process = f"{random.choice(plane.list_components(host.name))} on {host.name}"
        target = random.choice([host.name, host.name, process, process, f"zone {host.zone}", f"leader {MANAGER}"])
        verb = random.choice(["lose", "stop", "silence", "isolate", "stall"])
        step = {"at": at, verb: random.choice(plane.list_hosts("etcd")) if verb == "stall" else target}
        steps.append(step | random.choice([{}, {"for": 3}, {"for": 12}, {"for": 35}]))
    return steps


def list_excesses(spec, seed):
    [failure] = spec.list_failures(1)
    measures = bound_failure(spec, failure)
    run = Checker(spec, 1, Limits()).observe(failure, failure.schedule, seed, is_unlucky=seed % 2 == 0)
    return [
        (name, periods, measures[name].worst)
        for name, periods in run.items()
        if find_longest(periods).length > measures[name].worst.length
    ]


@pytest.mark.parametrize("seed", sample(range(100), range(4)))
def test_no_simulation_exceeds_its_bound(tmp_path, seed):
    random = Random(seed)
    keys = generate_cluster(random)
    story = generate_story(random, read(tmp_path, **keys).plane)
    if seed % 4 == 3:
        keys |= {"node-endpoint": keys["endpoint"], "endpoint": random.choice(["single", "vip", "balancer"])}
    workloads = [make_workload(tolerations=tolerate(20))] if "zone" in str(story) else []
    assert list_excesses(read(tmp_path, workloads, story=story, **keys), seed) == [], (keys, story)


def test_a_bound_that_forgets_dead_connections_is_found_and_does_not_hold(tmp_path, monkeypatch):
    keys = {"endpoint": KEEPING, "failures": ["silent-machine"], "require": {"api-writes": "1m"}}
    monkeypatch.setattr(routing, "DEAD_CONNECTION_S", 15.0)
    assert [name for name, _, _ in list_excesses(read(tmp_path, **keys), 1)] == ["api-writes"]
    assert check(tmp_path, seeds=1, **keys)[0].verdict == "unknown"


def test_what_is_counted_as_never_does_not_recover_in_a_simulation(tmp_path):
    spec = read(tmp_path, story=[{"lose": ["cp-1", "cp-2"]}])
    [failure] = spec.scripted
    measures = bound_failure(spec, failure)
    seen = simulate(spec.plane, failure.schedule, Goal(tuple(measures), (), 60), 1, Limits())
    assert {(measure.worst.end, seen.outages[name][0].end) for name, measure in measures.items()} == {(inf, inf)}


@pytest.mark.parametrize("seed", sample(range(60), [5, 9, 24]))
def test_the_bound_of_a_pair_covers_any_delay(tmp_path, seed):
    random = Random(seed)
    spec = read(tmp_path, [make_workload(tolerations=tolerate(20))], **generate_cluster(random))
    for pair in random.sample([failure for failure in spec.list_failures(2) if len(failure.parts) == 2], 4):
        worst = bound_failure(spec, pair)
        for _ in range(25):
            first, second = random.sample(pair.parts, 2)
            delay = random.uniform(0, random.choice([40, 150]))
            for name, measure in bound_schedule(spec, pair, (*first, *[fault.delay(delay) for fault in second])).items():
                assert measure.worst.length <= worst[name].worst.length + 0.1, (pair.name, name, first, delay)


@pytest.mark.parametrize("seed", sample(range(6), [0]))
def test_a_whole_cluster_replaces_a_pod_in_about_the_typical_time(tmp_path, seed):
    workload = make_workload(replicas=1, tolerations=tolerate(20))
    [result] = check(tmp_path, [workload], seeds=1, zones=make_zones(1), failures=["worker"])
    times = result.details.times["Deployment web"]
    world = World(seed)
    options = Options(1, 2, bugs=AS_RELEASED, without=("cloud-controller-manager",), release=Release.V1_34)
    cluster = Cluster(world, options, Unobserved())
    world.run(15_000)
    cluster.ports[0].ask(create(DEPLOYMENTS.path("default"), workload), lambda _: None)
    world.run(25_000)
    [victim] = [number for number, node in enumerate(cluster.nodes) if node.pods]
    turn_off(cluster, cluster.kubelets[victim].machine)
    seconds = 0
    while not cluster.nodes[1 - victim].pods and seconds <= times.worst:
        world.run(world.now_ms + 1000)
        seconds += 1
    assert seconds <= times.worst
    assert times.typical == pytest.approx(seconds, rel=0.2)


@pytest.mark.parametrize("seed", sample(range(40), [0, 35]))
def test_a_balancer_that_restarts_stays_within_its_bound(tmp_path, seed):
    machines = ["cp-1", "cp-2"][: 1 + seed % 2]
    endpoint = {"kind": "balancer", "machines": machines, "vrrp": {"machine": 4}}
    story = [{"lose": "endpoint on cp-1", "for": 10 + seed / 10}]
    assert list_excesses(read(tmp_path, endpoint=endpoint, story=story), seed) == []
