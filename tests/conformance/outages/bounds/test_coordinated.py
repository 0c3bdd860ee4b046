"""The outages and the timers of `failover` under the feature gate CoordinatedLeaderElection."""

from fractions import Fraction
from math import inf
from random import Random

import pytest

from kubeproof import failover_time
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.election.coordinated_time import analyze_coordinated
from kubeproof.conformance.systems.election.failover_time import Timing
from tests.commands import run
from tests.conformance.outages.bounds.test_bounds import generate_cluster, generate_story, list_excesses
from tests.conformance.outages.clusters import MANAGER, SCHEDULER, change, check, read
from tests.sampling import sample

SERVER = "kube-apiserver"
ON = {"feature-gates": "CoordinatedLeaderElection=true"}
FLAGS = {SERVER: ON, SCHEDULER: ON}
CRASH = {"at": 0, "crash": f"{SCHEDULER} on cp-1"}


def bound(spec, component=SCHEDULER):
    [failure] = spec.list_failures(1)
    return bound_failure(spec, failure)[component]


@pytest.mark.parametrize(
    ("gates", "coordinated", "is_gap"),
    [
        ("CoordinatedLeaderElection=true", [SCHEDULER], False),
        ("RotateKubeletServerCertificate=true, kube:CoordinatedLeaderElection=True", [SCHEDULER], False),
        ("CoordinatedLeaderElection=true,CoordinatedLeaderElection=false", [], False),
        ("CoordinatedLeaderElection=true,Other=true", [SCHEDULER], True),
    ],
)
def test_the_gate_is_read_among_others(tmp_path, gates, coordinated, is_gap):
    spec = read(tmp_path, flags={SERVER: ON, SCHEDULER: {"feature-gates": gates}})
    assert (spec.plane.coordinated, bool(spec.unmodelled)) == (coordinated, is_gap)


def test_the_gate_needs_a_boolean(tmp_path):
    with pytest.raises(InvalidInput, match="expected CoordinatedLeaderElection=true or"):
        read(tmp_path, flags={SCHEDULER: {"feature-gates": "CoordinatedLeaderElection=yes"}})


def test_the_alpha_is_not_modelled(tmp_path):
    assert read(tmp_path, flags=FLAGS, release="1.32").unmodelled


def test_no_leader_is_elected_if_the_api_servers_lack_the_gate(tmp_path):
    [result] = check(tmp_path, flags={SCHEDULER: ON}, story=[CRASH])
    assert result.verdict is Verdict.VIOLATED
    assert "already degraded: no API server has the feature gate" in result.message
    assert result.details.excesses[0].fix.startswith("give kube-apiserver --feature-gates")


def test_only_a_component_with_the_gate_waits_for_an_election(tmp_path):
    spec = read(tmp_path, flags=FLAGS, story=[CRASH, {"at": 0, "crash": f"{MANAGER} on cp-1"}])
    assert bound(spec).worst.length == pytest.approx(15 + 5 + 5 + 4.4 + 1)
    assert bound(spec, MANAGER).worst.length == pytest.approx(15 + 2 * 4.4 + 1)


def test_a_lost_machine_may_have_had_the_election_controller(tmp_path):
    story = [{"at": 0, "lose": "cp-1"}]
    usual = bound(read(tmp_path, flags=FLAGS, story=story))
    slow = bound(read(tmp_path, flags=FLAGS | {SERVER: ON | {"coordinated-leadership-lease-duration": "60s"}}, story=story))
    assert slow.worst.length == pytest.approx(usual.worst.length + 45)


@pytest.mark.parametrize(("at", "is_permanent"), [(1, False), (22, True), (200, False)])
def test_an_outage_is_permanent_if_the_first_update_of_the_successor_can_be_lost(tmp_path, at, is_permanent):
    story = [CRASH, {"at": at, "isolate": f"{SCHEDULER} on cp-2", "for": 5}]
    assert (bound(read(tmp_path, flags=FLAGS, story=story)).worst.end == inf) == is_permanent
    assert bound(read(tmp_path, story=story)).worst.end < inf


def test_the_advice_for_a_permanent_outage_is_to_turn_the_gate_off(tmp_path):
    [result] = check(tmp_path, flags=FLAGS, story=[CRASH, {"at": 22, "stall": "cp-2", "for": 5}])
    assert result.verdict is Verdict.VIOLATED
    assert result.details.excesses[0].fix == f"turn off the feature gate CoordinatedLeaderElection of {SCHEDULER}"


def test_the_command_of_each_hazard_reproduces_it(tmp_path):
    [result] = check(tmp_path, flags=FLAGS, story=[CRASH])
    assert {hazard.workload for hazard in result.details.hazards} == {SCHEDULER}
    for hazard in result.details.hazards:
        done = run(hazard.command.split()[1:])
        assert (done.returncode, done.stdout.splitlines()[0].split()[-1]) == (1, f"[{hazard.id}]")


def test_an_older_candidate_deposes_the_leader_when_it_returns(tmp_path):
    spec = read(tmp_path, flags=FLAGS, story=[CRASH | {"for": 200}])
    assert len(bound(spec).periods) == 1
    _, second = bound(change(spec, SCHEDULER, ["cp-1"], minor=33)).periods
    assert second.start <= 200 < second.end
    assert "can depose a healthy leader" in second.cause


@pytest.mark.parametrize(("version", "outages"), [("1.33", 2), ("1.35", 1), ("1.99", 1)])
def test_a_rollback_deposes_the_leader_and_an_upgrade_does_not(tmp_path, version, outages):
    story = [CRASH | {"for": 200}, {"at": 100, "set-version": f"{SCHEDULER} on cp-1", "to": version}]
    assert len(bound(read(tmp_path, flags=FLAGS, story=story)).periods) == outages


@pytest.mark.parametrize("unrelated", ["worker-1", f"{MANAGER} on cp-2"])
def test_an_unrelated_fault_does_not_disturb_an_election(tmp_path, unrelated):
    outage = bound(read(tmp_path, flags=FLAGS, story=[{"at": 0, "crash": "etcd on cp-1"}, {"at": 14, "lose": unrelated}]))
    assert outage.worst.end < inf
    assert not outage.doubt


@pytest.mark.parametrize("host", ["cp-1", "cp-3"])
def test_the_machine_of_an_older_candidate_has_failures_of_its_own(tmp_path, host):
    spec = read(tmp_path, flags=FLAGS, versions={f"{SCHEDULER} on {host}": "1.33"}, failures=["rolling-restart"])
    worst = max(spec.list_failures(1), key=lambda failure: bound_failure(spec, failure)[SCHEDULER].worst.length)
    assert worst.name == f"rolling restart, at {host}"


def test_a_preferred_holder_that_exits_leaves_the_bound_in_doubt(tmp_path):
    best = f"{SCHEDULER} on cp-2"
    story = [CRASH, {"at": 0, "isolate": best, "for": 22}, {"at": 26, "lose": best}]
    assert "may never end" in bound(read(tmp_path, flags=FLAGS, story=story)).doubt


@pytest.mark.parametrize(("name", "first", "last"), [("crash", 20, 24), ("SIGTERM", 9, 12), ("older candidate", 9, 10)])
def test_the_times_of_the_real_scheduler_lie_within_the_formulas(name, first, last):
    """They were measured with Kubernetes 1.34.3, as were 8 to 11 s with two leaders."""
    failures = {failure.name: failure for failure in analyze_coordinated(Timing(release_on_cancel=True), Fraction(1))}
    assert failures[name].alone.first <= first < last <= failures[name].alone.last
    assert failures["clock behind"].together >= 11


@pytest.mark.parametrize(("renew", "retry", "is_permanent"), [("10s", "2s", True), ("4s", "1s", False)])
def test_a_holder_survives_a_lost_write_if_it_retries_within_the_grant(renew, retry, is_permanent):
    timed = failover_time("15s", renew, retry, coordinated=True)
    assert ("may never end" in timed.message) == is_permanent


@pytest.mark.parametrize("seed", sample(range(24), [0]))
def test_simulations_stay_within_the_bounds(tmp_path, seed):
    random = Random(seed)
    cluster = generate_cluster(random)
    for name in (SERVER, MANAGER, SCHEDULER):
        cluster["flags"][name] = cluster["flags"].get(name, {}) | ON
    spec = read(tmp_path, **cluster, story=generate_story(random, read(tmp_path, **cluster).plane))
    assert [excess for excess in list_excesses(spec, seed) if not bound(spec, excess[0]).doubt] == []
