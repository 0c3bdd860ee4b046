"""Variants of real audit logs: a planted bug is found in each, and none makes a right write a violation."""

import pytest

from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import select_rules_for_logs
from tests.conformance.systems.kubernetes.logs.variants import (
    add_neighbours,
    check_events,
    export_like_gke,
    is_change,
    is_lowered_by_eks,
    lower,
    read_events,
)
from tests.recorded import TESTDATA
from tests.sampling import sample, sample_first

GIVEN = TESTDATA / "trials" / "audit"
RULES = {rule.id for rule in select_rules_for_logs()}
PLANTED = {
    "anti-affinity": "anti_affinity_is_kept",
    "index-twice": "completions_not_exceeded",
    "job-complete-early": "jobs_end_for_a_reason",
    "needed-pod-deleted": "only_surplus_is_deleted",
    "owned-pod-collected": "owned_objects_stay",
    "surge": "surge_is_kept",
    "surplus-pod": "replicas_not_exceeded",
    "tainted-node": "taints_are_tolerated",
}
REAL = [
    "forced-deletion",
    "indexed-jobs-cloud-policy",
    "job-suspended-slow-webhook.log.gz",
    "restore-cloud-policy.log.gz",
    "scaling-during-rollouts",
    "second-scheduler",
    "slow-volumes-spread.log.gz",
]


def drop_creations(events):
    """Return a log that lacks the creation of namespaces and workloads, as one does that starts late."""
    kinds = "namespaces", "deployments", "jobs"
    return [event for event in events if event["verb"] != "create" or event["objectRef"]["resource"] not in kinds]


def find_broken(events):
    verdicts = check_events(events, custom_controllers=["all"]).properties  # No rule needs the comparison with the reference.
    return {id_: verdict for id_, verdict in verdicts.items() if id_ in RULES and verdict != "holds"}


def add_all_obstacles(events):
    return add_neighbours(lower(drop_creations(events)))


@pytest.mark.parametrize("obstruct", sample_first([add_all_obstacles, lower, add_neighbours, drop_creations]))
@pytest.mark.parametrize("bug", PLANTED)
def test_a_planted_bug_is_found_behind_all_obstacles(bug, obstruct):
    events = obstruct(read_events(GIVEN / "control" / f"{bug}.log.gz"))
    # A cache of Jobs that lags by 11 s lacks the completed index, and its pod has no finalizer that would count it again.
    assert find_broken(events).get(PLANTED[bug]) == ("unknown" if bug == "index-twice" else "violated")


@pytest.mark.parametrize("name", sample(REAL, quick=REAL[:3]))
def test_right_writes_raise_no_doubt(name):
    events = read_events(GIVEN / "real" / name)
    assert find_broken(events) == find_broken(add_neighbours(lower(events))) == {}


@pytest.mark.parametrize("name", sample(REAL, quick=REAL[:2]))
@pytest.mark.parametrize("start", sample(range(16), quick=[9]))
def test_no_loss_of_data_makes_a_violation(name, start):
    events = read_events(GIVEN / "real" / name)
    events = events[len(events) * start // 16 :]
    bare = lower(events, is_lowered_by_eks, ("requestObject", "responseObject"))
    for variant in events, lower(events), lower(events, is_change), bare, export_like_gke(events):
        assert "violated" not in find_broken(variant).values()
