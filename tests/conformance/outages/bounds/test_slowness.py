"""Slow disks and links, and members without PreVote: the bounds against simulations, and against times of a real etcd."""

import json
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.outages.bounds import slowness
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages.bounds.test_bounds import generate_cluster, generate_story, list_excesses
from tests.conformance.outages.clusters import MANAGER, check, format_results, make_zones, read
from tests.sampling import sample

RECORDED = Path(__file__).parents[4] / "benchmarks/real_failover/slow-etcd.ndjson"
RUNS = [json.loads(line) for line in RECORDED.read_text().splitlines()]
PATIENT_ETCD = {"flags": {"etcd": {"election-timeout": 5000, "heartbeat-interval": 500}}}
COORDINATED = {"flags": {name: {"feature-gates": "CoordinatedLeaderElection=true"} for name in ("kube-apiserver", MANAGER)}}
NO_PRE_VOTE = {"flags": {"etcd": {"pre-vote": False}}}


def list_contradictions(spec, seed):
    """Return what a simulation does although the bounds rule it out. It watches the leaders that have no outage, too."""
    [failure] = spec.scripted
    bounds = {name: own.worst for name, own in bound_failure(spec, failure).items() if not own.doubt and own.worst.end < 300}
    order = tuple(Random(seed).sample(spec.plane.list_hosts("etcd"), 1))
    seen = simulate(spec.plane, failure.schedule, Goal(tuple(bounds), (), 330, order=order), seed, Limits())
    found = [name for name, worst in bounds.items() if find_longest(seen.outages[name]).length > worst.length]
    own = slowness.Slowness(spec.plane, failure.schedule)
    if own.is_alone and own.summarize().keeps_etcd_leader and seen.elections:
        found.append("elections")
    return found


@pytest.mark.parametrize(
    ("failure", "keys", "of_one", "of_all"),
    [
        ("slow-disk 100ms", {}, ("holds", True, True), ("holds", True, True)),
        ("slow-link 200ms", {}, ("holds", True, True), ("holds", True, True)),
        ("slow-disk 500ms", {}, ("holds", True, None), ("unknown", True, None)),
        ("slow-disk 100ms", COORDINATED, ("holds", True, True), ("holds", True, True)),
        ("slow-disk 500ms", COORDINATED, ("unknown", True, None), ("unknown", True, None)),
        ("slow-disk 3s", {}, ("unknown", False, None), ("unknown", None, None)),
        ("slow-disk 3s", PATIENT_ETCD, ("unknown", True, None), ("unknown", True, None)),
        ("slow-disk 8s", {}, ("holds", False, False), ("violated", None, False)),
    ],
)
def test_a_row_says_whether_etcd_keeps_its_leader_and_leases_are_renewed(tmp_path, failure, keys, of_one, of_all):
    results = check(tmp_path, failures=[failure], **keys)
    rows = [(own.verdict, own.details.latency.keeps_etcd_leader, own.details.latency.renews_leases) for own in results]
    assert rows == [of_all, of_one]


def test_a_simulation_witnesses_an_excess_where_there_is_no_bound(tmp_path):
    keys = {"zones": make_zones(1), "require": {"leader": "20s"}}
    [result] = check(tmp_path, seeds=1, failures=["slow-disk 5s"], **keys)
    assert (result.verdict, result.details.excesses[0].fix) == ("violated", "bring the latency down to 200 ms")
    assert check(tmp_path, failures=["slow-disk 200ms"], **keys)[0].verdict == "holds"


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ({"failures": ["slow-disk"]}, "expected a latency"),
        ({"failures": ["slow-link 200"]}, "expected a latency"),
        ({"story": [{"slow-disk": "cp-1"}]}, "expected the key `latency`"),
        ({"story": [{"slow-disk": "worker-1", "latency": "1s"}]}, "expected a member of etcd"),
        ({"story": [{"lose": "cp-1", "latency": "1s"}]}, "only with slow-disk"),
        ({"flags": {"etcd": {"pre-vote": "perhaps"}}}, "expected true or false"),
    ],
)
def test_bad_input_is_rejected(tmp_path, keys, problem):
    with pytest.raises(InvalidInput, match=problem):
        read(tmp_path, **keys)


@pytest.mark.parametrize("seed", sample(range(50), range(3)))
def test_no_simulation_of_a_latency_contradicts_the_bounds(tmp_path, seed):
    random = Random(seed)
    keys = generate_cluster(random)
    plane = read(tmp_path, **keys).plane
    members = plane.list_hosts("etcd")
    step = {random.choice(["slow-disk", "slow-link"]): random.sample(members, random.choice([1, len(members)]))}
    story = [step | {"latency": random.choice([0.05, 0.1, 0.2, 0.3, 0.7, 2, 11])} | random.choice([{}, {}, {"for": 15}])]
    if seed % 5 == 4:
        story.append({"at": 3, "lose": random.choice(plane.list_hosts("kube-apiserver"))})
    assert list_contradictions(read(tmp_path, story=story, **keys), seed) == [], (keys, story)


def test_a_bound_of_one_round_trip_is_found(tmp_path, monkeypatch):
    monkeypatch.setattr(slowness, "ROUND_TRIPS", 1)
    story = [{"slow-link": ["cp-1", "cp-2", "cp-3"], "latency": 1.5, "for": 5}]
    assert "api-writes" in list_contradictions(read(tmp_path, story=story, **PATIENT_ETCD), 0)


@pytest.mark.parametrize(
    "run", [run for run in RUNS if run["fault"] != "isolate"], ids="{0[fault]}-{0[target]}-{0[seconds]}".format
)
def test_a_real_etcd_stays_within_the_bounds(tmp_path, run):
    zones = make_zones(1) if run["target"] == "only" else make_zones(1, 1, 1)
    of_all, *others = check(tmp_path, zones=zones, failures=[f"{run['fault']} {run['seconds']}s"])
    effects = (others[0] if run["target"] in ("leader", "follower") else of_all).details.latency
    if effects.keeps_etcd_leader:
        assert run["elections"] == 0
        # A request also takes some time without any latency.
        assert max(run["longest-write"], run["longest-read"]) <= effects.request + 0.1
    elif effects.keeps_etcd_leader is False:
        assert (run["elections"] > 0) == (run["target"] == "leader")
    assert effects.renews_leases is not True or run["longest-write"] < 5
    assert effects.renews_leases is not False or run["median-write"] > 5


@pytest.mark.parametrize(
    ("seconds", "is_ready", "exits"), [(0.4, True, False), (1.2, False, False), (3, False, False), (8, False, True)]
)
def test_only_what_a_real_scheduler_and_api_server_do_is_called_certain(tmp_path, seconds, is_ready, exits):
    [result] = check(tmp_path, zones=make_zones(1), failures=[f"slow-disk {seconds}s"])
    renews = result.details.latency.renews_leases
    assert (renews is True, renews is False) == (is_ready, exits)


@pytest.mark.parametrize("run", [run for run in RUNS if run["fault"] == "isolate"], ids="{0[seconds]}-{0[pre-vote]}".format)
def test_a_returning_follower_deposes_the_leader_only_without_pre_vote(tmp_path, run):
    story = [{"isolate": "etcd on cp-3", "for": run["seconds"]}]
    spec = read(tmp_path, story=story, endpoint="single", flags={"etcd": {"pre-vote": run["pre-vote"]}})
    [failure] = spec.scripted
    later = failure.schedule[0]._replace(hosts=("worker-1",), start=12.0, end=12.0)  # It keeps the simulation going.
    seen = simulate(spec.plane, (*failure.schedule, later), Goal(("api-writes",), (), 30, order=("cp-1",)), 0, Limits())
    assert bool(seen.elections) == bool(run["elections"]) == (not run["pre-vote"])
    outages = bound_failure(spec, failure)
    for name in ("api-writes", MANAGER) if run["elections"] else ():
        assert outages[name].periods[-1].end >= run["seconds"] + max(run["longest-write"], run["longest-read"])


@pytest.mark.parametrize(("keys", "is_tried"), [({}, False), (NO_PRE_VOTE, True), ({"release": "1.21"}, True)])
def test_a_returning_member_is_tried_by_default_without_pre_vote(tmp_path, keys, is_tried):
    spec = read(tmp_path, **keys)
    assert not spec.unmodelled
    assert any(kind.name == "returning-member" for kind in spec.kinds) == is_tried
    text = format_results(check(tmp_path, failures=["returning-member"], **keys))
    assert ("--pre-vote=true" in text) == is_tried


@pytest.mark.parametrize("seed", sample(range(25), [0]))
def test_no_simulation_without_pre_vote_exceeds_its_bound(tmp_path, seed):
    random = Random(seed)
    keys = generate_cluster(random)
    keys["flags"]["etcd"]["pre-vote"] = False
    story = [{"for": 12} | step for step in generate_story(random, read(tmp_path, **keys).plane)]
    assert list_excesses(read(tmp_path, story=story, **keys), seed) == [], (keys, story)


@pytest.mark.parametrize(("latency", "is_kept"), [("790ms", True), ("800ms", False)])
def test_the_spike_that_may_cost_the_leader_is_named(tmp_path, latency, is_kept):
    result, _ = check(tmp_path, failures=[f"slow-disk {latency}"])
    promise = "etcd keeps its leader, unless a single sync or round trip takes 0.8 s"
    assert (promise in result.details.latency.sentences) is is_kept
