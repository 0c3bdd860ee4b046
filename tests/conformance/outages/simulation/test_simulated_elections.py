"""The simulation of `failover` under the feature gate CoordinatedLeaderElection, against the bounds."""

from math import inf

import pytest

from kubeproof.conformance.outages.simulation.plane import Goal, _make_election_options
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.bounds.test_coordinated import CRASH, FLAGS, ON, bound
from tests.conformance.outages.clusters import SCHEDULER, change, read


def observe(spec, seed=1, horizon_s=120):
    [failure] = spec.list_failures(1)
    return simulate(spec.plane, failure.schedule, Goal((SCHEDULER,), (), horizon_s), seed, Limits()).outages[SCHEDULER]


@pytest.mark.parametrize("seed", [1, *[pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 6)]])
@pytest.mark.parametrize(
    ("fault", "least_s"), [(CRASH, 18), ({"at": 0, "stop": f"leader {SCHEDULER}"}, 5), ({"at": 0, "lose": "cp-1"}, 18)], ids=str
)
def test_an_election_waits_for_the_former_leader_and_stays_within_its_bound(tmp_path, fault, least_s, seed):
    spec = read(tmp_path, flags=FLAGS, story=[fault])
    [outage] = observe(spec, seed)
    assert least_s <= outage.length <= bound(spec).worst.length


def test_an_older_candidate_that_returns_causes_a_second_outage(tmp_path):
    spec = change(read(tmp_path, flags=FLAGS, story=[CRASH | {"for": 40}]), SCHEDULER, ["cp-2", "cp-3"], minor=34)
    spec = change(spec, SCHEDULER, ["cp-1"], minor=33)
    _, second = observe(spec)
    assert 40 <= second.start < second.start + 10 <= second.end <= bound(spec).periods[-1].end


def test_no_leader_is_elected_if_the_api_servers_lack_the_gate(tmp_path):
    [outage] = observe(read(tmp_path, flags={SCHEDULER: ON}, story=[CRASH]), horizon_s=40)
    assert outage.end == inf


@pytest.mark.parametrize(("release", "only_own"), [("1.33", True), ("1.34", False), (None, False)])
def test_a_former_leader_releases_the_lease_of_its_successor_only_since_1_34(tmp_path, release, only_own):
    plane = read(tmp_path, release=release).plane
    assert _make_election_options(plane.get("cp-1", SCHEDULER), plane.version).release_only_own == only_own
