"""Shutdowns, released Leases, pauses, readiness and rollouts: the bounds against simulations, controllers and real times."""

import json
from itertools import count
from math import inf
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.outages.advice.changes import list_changes, list_longer_timeouts
from kubeproof.conformance.outages.bounds import overlap, readiness
from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.bounds.overlap import compute_overlaps
from kubeproof.conformance.outages.inputs import lifecycle
from kubeproof.conformance.outages.inputs.lifecycle import GRACE_PERIOD, RETRY_AFTER, WATCH_GRACE, bound_exit
from kubeproof.conformance.outages.inputs.periods import Period, Work, find_overlaps, finish_work
from kubeproof.conformance.outages.leadership import simulate_overlaps
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.outages.simulation.lifecycle import time_shutdown
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.control_plane.cluster import API_SERVER
from tests.conformance.outages.bounds.test_bounds import list_excesses
from tests.conformance.outages.clusters import MANAGER, SCHEDULER, check, format_results, make_zones, read, write
from tests.impl.controllers.bench import new_image
from tests.impl.controllers.test_deployment import deployed, sizes
from tests.sampling import sample

REAL = Path(__file__).parents[3] / "benchmarks/real_failover/shutdown.ndjson"
SINGLE = {"zones": make_zones(1, workers=3), "endpoint": "single"}
RESTART = [{"restart": "kube-apiserver on cp-1"}]
RELEASING = {"lease-duration": "60s", "renew-deadline": "20s", "release-on-cancel": True}


def describe(story, **operator):
    return SINGLE | {"operators": {"billing": {"replicas": 2} | operator}, "story": story}


def list_wrong_bounds(spec, seed=1):
    [story] = spec.scripted
    wrong = [name for name, _, _ in list_excesses(spec, seed)]
    if spec.plane.operators:
        bound = bound_failure(spec, story)["billing"].overlap.length
        seen = simulate_overlaps(spec.plane, story.schedule, "billing", [seed], Limits())
        wrong += ["two-leaders" for seconds in seen if seconds > bound]
    return wrong


@pytest.mark.parametrize("run", [*map(json.loads, REAL.read_text().splitlines())], ids=lambda run: ",".join(run["flags"]))
def test_a_real_server_exits_within_its_bounds_and_near_the_simulated_time(tmp_path, run):
    spec = read(tmp_path, flags={API_SERVER: run["flags"] | {GRACE_PERIOD: 300}})
    timers = spec.plane.get("cp-1", API_SERVER).timers
    least, most = bound_exit(timers)
    assert not spec.unmodelled
    assert least <= run["exit"] - timers.shutdown_delay <= most
    assert timers.shutdown_delay + time_shutdown(timers) == pytest.approx(run["exit"], rel=0.2, abs=2.5)


def test_a_server_waits_for_its_watches_until_it_has_the_advised_flag(tmp_path):
    keys = SINGLE | {"story": RESTART, "require": {"api-writes": "25s"}, "seeds": 1}
    [before] = check(tmp_path, **keys)
    [after] = check(tmp_path, flags={API_SERVER: {WATCH_GRACE: "5s"}}, **keys)
    assert before.details.excesses[0].fix == f"give kube-apiserver --{WATCH_GRACE}=5s"
    assert (before.verdict, after.verdict) == ("violated", "holds")


@pytest.mark.parametrize(
    ("flags", "later", "seconds"),
    [
        ({}, [], 36),
        ({GRACE_PERIOD: 45}, [], 51),
        ({"shutdown-delay-duration": "15s"}, [], 21),
        ({RETRY_AFTER: True}, [], 16),
        ({}, [{"at": 5, "crash": "kube-apiserver on cp-1"}], 21),
    ],
)
def test_the_next_server_starts_when_the_last_is_gone(tmp_path, flags, later, seconds):
    [result] = check(tmp_path, flags={API_SERVER: flags}, story=RESTART + later, **SINGLE)
    assert result.details.times["api-writes"].worst == seconds


def test_the_grace_period_is_read_from_a_static_pod(tmp_path):
    container = {"name": API_SERVER, "image": "registry.k8s.io/kube-apiserver:v1.34.3", "command": [API_SERVER, "--v=2"]}
    metadata = {"name": API_SERVER, "namespace": "kube-system", "labels": {"component": API_SERVER}}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container], GRACE_PERIOD: 135}}
    (tmp_path / "pod.json").write_text(json.dumps(pod))
    assert read(tmp_path, **{"from": ["pod.json"]}).plane.get("cp-1", API_SERVER).timers.shutdown.kill_s == 135


@pytest.mark.parametrize(
    ("story", "is_released"),
    [
        ([{"restart": "leader billing"}], True),
        ([{"crash": "leader billing"}], False),
        ([{"crash": "kube-apiserver on cp-1", "for": 1}, {"at": 2, "stop": "leader billing"}], False),
    ],
)
def test_a_release_needs_sigterm_and_the_api(tmp_path, story, is_released):
    [result] = check(tmp_path, **describe(story, election=RELEASING))
    worst = result.details.times["billing"].worst
    assert worst == 5.4 if is_released else worst > 60


def test_the_fix_for_a_slow_handover_is_a_release(tmp_path):
    [result] = check(tmp_path, require={"billing": "8s"}, **describe([{"restart": "leader billing"}]))
    assert result.details.excesses[0].fix.endswith("(LeaderElectionReleaseOnCancel), with a renew deadline of 5 s")


@pytest.mark.parametrize("timers", [(60, 20, 2), (15, 10, 2), (12, 4, 1)])
def test_no_change_leaves_timers_that_allow_two_leaders(tmp_path, timers):
    election = dict(zip(("lease-duration", "renew-deadline", "retry-period"), timers, strict=True))
    flags = {component: {f"leader-elect-{name}": value for name, value in election.items()} for component in (MANAGER, SCHEDULER)}
    spec = read(tmp_path, flags=flags, operators={"billing": {"election": election}}, endpoint="lease")
    changes = [*list_changes("leader", 1), *list_changes("billing", 1), *[own[-1] for own in list_longer_timeouts()]]
    timings = {own.timers.election for change in changes if (after := change(spec)) for own in after[1].plane.processes}
    timings -= {own.timers.election for own in spec.plane.processes}
    assert {compute_overlaps(timing).late for timing in timings} == {0}


def test_no_fix_makes_a_lease_shorter_than_a_pause(tmp_path):
    keys = describe([{"pause": "leader billing", "for": 30}], election={"lease-duration": 60})
    [result] = check(tmp_path, require={"billing": "25s"}, **keys)
    assert (result.details.two_leaders, result.details.excesses[0].fix) == ({}, None)


def test_a_pause_causes_two_leaders_unless_the_lease_is_as_long_as_advised(tmp_path):
    story = [{"pause": "leader billing", "for": 25}]
    [before] = check(tmp_path, seeds=1, require={"two-leaders": 0}, **describe(story))
    [after] = check(tmp_path, require={"two-leaders": 0}, **describe(story, election={"lease-duration": 43}))
    assert "a lease duration of 43 s" in before.details.excesses[0].fix
    assert "10/10 s, billing" in format_results([before])
    assert (before.verdict, after.verdict) == ("violated", "holds")


@pytest.mark.parametrize(
    ("step", "replicas", "seconds"),
    [
        ({"isolate": "leader billing"}, 2, [19]),
        ({"isolate": "leader billing"}, 1, []),
        ({"silence": "leader billing"}, 2, []),
        ({"pause": "leader billing"}, 2, []),
        ({"pause": "leader billing", "for": 9}, 2, []),
        ({"pause": "leader billing", "for": 12}, 2, [30]),
        ({"pause": "worker-1", "for": "10m"}, 1, [30]),
        ({"lose": "etcd on cp-1"}, 2, []),
    ],
)
def test_two_leaders_need_a_successor_and_a_former_leader_that_runs(tmp_path, step, replicas, seconds):
    election = {"lease-duration": 31, "renew-deadline": 30, "retry-period": 20}
    [result] = check(tmp_path, **describe([step], replicas=replicas, election=election))
    assert [own.worst for own in result.details.two_leaders.values()] == seconds


def test_a_service_lacks_an_endpoint_while_only_a_leader_is_ready(tmp_path):
    keys = {"require": {"billing/service": "5s"}, "seeds": 1}
    story = [{"crash": "leader billing"}]
    [before] = check(tmp_path, **describe(story, ready="leader"), **keys)
    [after] = check(tmp_path, **describe(story, ready="always"), **keys)
    assert before.details.excesses[0].fix == "let the standbys of billing serve and be ready too"
    assert "a rolling update of billing would be stuck" in format_results([before])
    assert (before.verdict, after.verdict) == ("violated", "holds")


@pytest.mark.parametrize(
    ("replicas", "surge", "unavailable"), [(1, "25%", "25%"), (1, 1, 1), (1, 0, "25%"), (2, 1, 1), (3, 0, 2), (3, 1, "100%")]
)
def test_a_rollout_is_stuck_if_the_deployment_controller_keeps_the_only_ready_pod(tmp_path, replicas, surge, unavailable):
    rolling = {"maxSurge": surge, "maxUnavailable": unavailable}
    bench = deployed("unready:1", replicas=replicas, strategy={"type": "RollingUpdate", "rollingUpdate": rolling})
    bench.report(bench.all("Pod")[0]["metadata"]["name"])
    assert bench.get("Deployment", "web")["status"]["readyReplicas"] == 1
    bench.patch("Deployment", "web", new_image("unready:2"))
    strategy = {"max-surge": surge, "max-unavailable": unavailable}
    [result] = check(tmp_path, **describe([{"roll-out": "billing"}], replicas=replicas, ready="leader", strategy=strategy))
    assert result.verdict == ("violated" if sizes(bench)["unready:1"] else "holds")


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        (describe([{"roll-out": "cp-1"}]), "a name from `operators`"),
        (describe(RESTART, strategy={"max-surge": "some"}), "a number of pods or a percentage"),
        (describe(RESTART, strategy={"max-surge": 0, "max-unavailable": "0%"}), "more than 0"),
        (describe(RESTART, **{"probe-period": 0}), "at least 1s"),
    ],
)
def test_a_mistake_is_rejected(tmp_path, keys, expected):
    with pytest.raises(InvalidInput, match=expected):
        read(tmp_path, **keys)


@pytest.mark.parametrize("seed", sample(range(80), range(2)))
def test_no_simulated_life_cycle_exceeds_its_bounds(tmp_path, seed):
    random = Random(seed)
    election = random.choice([{}, {"lease-duration": 11}, {"lease-duration": 8, "renew-deadline": 4, "retry-period": 1}])
    operator = {
        "replicas": random.randint(1, 3),
        "election": election | {"release-on-cancel": random.random() < 0.5},
        "ready": random.choice(["always", "leader"]),
        "strategy": random.choice(["Recreate", "RollingUpdate"]),
    }
    story = []
    for at in [0, *random.sample(range(1, 30), random.randint(0, 1))]:
        verb = random.choice(["pause", "pause", "restart", "restart", "isolate", "roll-out"])
        target = random.choice(["leader billing", "leader billing", "worker-1", "cp-1", "kube-apiserver on cp-1", "etcd on cp-1"])
        story.append(
            {"at": at} | ({verb: "billing"} if verb == "roll-out" else {verb: target, "for": random.choice([3, 12, 25])})
        )
    flags = {API_SERVER: random.choice([{}, {WATCH_GRACE: "15s"}, {RETRY_AFTER: True}, {"shutdown-delay-duration": "12s"}])}
    keys = random.choice([SINGLE, {}]) | {"operators": {"billing": operator}, "story": story, "flags": flags}
    assert list_wrong_bounds(read(tmp_path, **keys), seed) == [], keys


@pytest.mark.parametrize(
    ("bug", "keys", "wrong"),
    [
        ((lifecycle, "WATCHED_EXIT_S", (0, 0)), SINGLE | {"story": RESTART}, "api-writes"),
        ((Bounds, "_is_released", lambda *_: True), describe([{"stop": "leader billing"}]), "billing"),
        (
            (readiness, "_list_absences", lambda *_: [Period(0, 0.1)]),
            describe([{"crash": "workers", "for": 20}], ready="always"),
            "billing/service",
        ),
        ((overlap, "_may_be_succeeded", lambda *_: False), describe([{"pause": "leader billing", "for": 25}]), "two-leaders"),
    ],
)
def test_a_bound_that_forgets_a_stage_is_found(tmp_path, monkeypatch, bug, keys, wrong):
    monkeypatch.setattr(*bug)
    assert wrong in list_wrong_bounds(read(tmp_path, **keys))


def test_the_time_limit_ends_the_bounds_of_a_long_story(tmp_path):
    story = [{"at": 20 * number, "silence": f"cp-{number % 3 + 1}", "for": 5} for number in range(60)]
    [result] = check_failover([write(tmp_path, story=story)], Limits(200, clock=count().__next__), seeds=0)
    assert (result.verdict, "time limit" in result.message) == ("unknown", True)


def test_the_quick_operations_on_periods_agree_with_their_definitions():
    random = Random(0)
    for _ in range(100):
        parts = [[Period(at, at + random.choice([0, 1, 3, 9, inf])) for at in random.sample(range(30), 3)] for _ in range(3)]
        work = Work(4, parts[0])
        overlaps = find_overlaps(parts, 2)
        for time in range(30):
            assert work.finish(Period(time, time)) == finish_work(time, 4, parts[0])
            *hit, is_overlap = (any(own.start <= time < own.end for own in part) for part in (*parts, overlaps))
            assert is_overlap == (sum(hit) >= 2)


@pytest.mark.parametrize(
    ("ready", "replicas", "length", "least", "most"),
    [
        ("leader", 2, {}, inf, inf),
        ("leader", 2, {"for": 20}, 0, 0),
        ("leader", 2, {"for": 140}, 100, 130),
        ("always", 2, {}, 0, 0),
        ("always", 1, {}, 300, 360),
    ],
)
def test_a_pod_leaves_its_service_without_its_kubelet(tmp_path, ready, replicas, length, least, most):
    spec = read(tmp_path, **describe([{"lose": "kubelet on worker-1"} | length], ready=ready, replicas=replicas))
    assert least <= bound_failure(spec, spec.scripted[0])["billing/service"].worst.length <= most


def test_a_service_ends_with_the_only_server_of_the_kubelets(tmp_path):
    operators = {"billing": {"replicas": 3, "ready": "always"}}
    [result] = check(
        tmp_path, operators=operators, clients={"kubelet": "cp-1", "kube-proxy": "endpoint"}, story=[{"lose": "cp-1"}]
    )
    assert (result.details.properties["billing"], result.details.properties["billing/service"]) == ("holds", "violated")


@pytest.mark.parametrize(("path", "stays"), [("tcp", True), ("/readyz", False), ("tunnel", False)])
def test_a_check_of_the_port_misses_a_paused_server(tmp_path, path, stays):
    story = [{"pause": "kube-apiserver on cp-1", "for": 200}]
    [result] = check(tmp_path, endpoint={"kind": "local", "check": {"path": path}}, story=story, require={"leader": 30})
    assert (result.verdict, result.details.times["api-writes"].worst > 200) == ("holds", stays)


def test_a_simulation_confirms_a_service_without_its_kubelet(tmp_path):
    keys = describe([{"lose": "kubelet on worker-1", "for": 70}], ready="always", replicas=1)
    [result] = check(tmp_path, seeds=1, require={"billing/service": 10}, **keys)
    assert (result.verdict, result.details.times["billing/service"].typical) == ("violated", pytest.approx(20, abs=1))
