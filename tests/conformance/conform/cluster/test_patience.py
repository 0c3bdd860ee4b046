"""A step waits for each write that is likely, and a busy namespace controller is neither absent nor wrong."""

import threading
from itertools import count
from types import SimpleNamespace
from unittest.mock import Mock, patch

import pytest

from kubeproof.conformance.conform.cluster import campaign, player, sandbox, survey
from kubeproof.conformance.conform.cluster.environment import Environment
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.cluster.survey import SWEEPER, Survey
from kubeproof.conformance.conform.cluster.watches import Watches
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.release import DEFAULT_RELEASE
from tests.conformance.conform.cluster.test_campaign import PENDING, make_played

PATIENCE_S = 25
DELETED = {"deletionTimestamp": "2025-01-01T00:00:00Z"}


def make_testbed(api=None):
    stopped = Mock(threading.Event, **{"wait.return_value": False})
    return sandbox.Testbed(api, Watches(api, []), ["Pod", "Node", "Namespace"], DEFAULT_RELEASE, None, PATIENCE_S, stopped)


def choose_patience_s(pod, others=(), unmet=()):
    """Return how long a sandbox with these objects must be quiet, if another plan has had the `unmet` differences."""
    [case] = load_cases(["capacity"])
    box = SimpleNamespace(bed=make_testbed(), objects=dict(enumerate([pod, *others])), list_own=lambda _: [pod])
    present = Survey(frozenset({"kube-scheduler"}), confines_pods=True)
    return player._Player(box, present, case, player.Pace(0.3, known=unmet))._choose_patience_s(unmet)


@pytest.mark.parametrize(
    ("finalizer", "of_pod", "seconds"),
    [("foregroundDeletion", {}, player.UNSEEN_S), ("foregroundDeletion", DELETED, 0), ("example.com/hold", {}, 0)],
)
def test_a_step_waits_for_a_foreground_deletion_although_no_rule_demands_it(finalizer, of_pod, seconds):
    owner = {"metadata": {"uid": "owner", "finalizers": [finalizer], **DELETED}}
    pod = {"metadata": {"uid": "pod", "ownerReferences": [{"uid": "owner"}], **of_pod}, "spec": {"nodeName": "node-1"}}
    assert choose_patience_s(pod, [owner]) == seconds


@pytest.mark.parametrize(
    ("conditions", "seconds"), [([], PATIENCE_S), ([{"type": "PodScheduled", "status": "False"}], player.KNOWN_S)]
)
def test_a_known_difference_shortens_the_wait_only_after_the_scheduler_has_reacted(conditions, seconds):
    pod = {"metadata": {"name": "web"}, "spec": {}, "status": {"phase": "Pending", "conditions": conditions}}
    assert choose_patience_s(pod, unmet=[PENDING]) == seconds


@pytest.mark.parametrize(
    ("pods", "has_reacted"),
    [
        pytest.param({"fits": {}, "evicted": {}}, False, id="stays"),
        pytest.param({"fits": {}, "evicted": DELETED}, True, id="terminates"),
        pytest.param({"fits": {}}, True, id="removed"),
        pytest.param({}, False, id="refused"),
        pytest.param({"held": DELETED, "evicted": {}}, False, id="stays despite a wrong scheduler"),
        pytest.param({"held": DELETED, "evicted": DELETED}, True, id="terminates despite a wrong scheduler"),
    ],
)
def test_a_taint_eviction_that_removes_a_pod_at_once_is_a_reaction(pods, has_reacted):
    objects = [{"metadata": {"name": name, **metadata}} for name, metadata in pods.items()]
    assert survey.load_probes()["taint-eviction-controller"].holds(lambda _: objects) == has_reacted


def run_namespace_plan(bed, *, is_surveyed, is_wrong=False):
    """Run the plan `namespace`, which has a difference for as long as the namespaces of other plans are queued."""
    agenda = campaign.Agenda(load_cases(["namespace"]), 0, 0, [], {}, 1, jobs=2, shrinks=False)
    tested = campaign.Campaign(bed, agenda, Limits(), lambda _: None)
    found = Survey(frozenset({SWEEPER} if is_surveyed else ()), confines_pods=True)

    def play(_bed, _survey, case, _pace, _failover):
        return make_played(case) if sweeps.called and not is_wrong else make_played(case, player.INVARIANTS)

    with (
        patch.object(campaign, "learn_environment", return_value=Environment()),
        patch.object(campaign, "survey_cluster", return_value=found),
        patch.object(campaign, "await_sweeps") as sweeps,
        patch.object(campaign, "play", play),
    ):
        tested.run()
    return tested


@pytest.mark.parametrize(
    ("event", "is_own", "is_absent"), [("DELETED", True, False), ("MODIFIED", True, True), ("DELETED", False, True)]
)
def test_a_namespace_controller_is_absent_only_if_it_removes_no_namespace_of_the_whole_run(event, is_own, is_absent):
    bed = make_testbed()
    namespace = {"metadata": {"name": f"{bed.watches.prefix}-1" if is_own else "shop"}}
    bed.watches._deliver("Namespace", "EVENT", {"type": event, "object": namespace})
    tested = run_namespace_plan(bed, is_surveyed=False)
    assert (SWEEPER in tested.absent, "namespace" in tested.skipped) == (is_absent, is_absent)
    assert [played.differences for played in tested.played] == ([] if is_absent else [{}])


@pytest.mark.parametrize(("is_wrong", "reported"), [(False, []), (True, [player.INVARIANTS])])
def test_a_namespace_that_stays_counts_only_after_those_of_the_other_plans_are_removed(is_wrong, reported):
    tested = run_namespace_plan(make_testbed(), is_surveyed=True, is_wrong=is_wrong)
    assert ([*tested.examples], tested.unrepeated) == (reported, [])


@pytest.mark.parametrize(("queued", "lists"), [([5, 4, 4, 3, 2, 2, 1, 0], 8), ([2] * 9, 3)], ids=["slow", "stuck"])
def test_the_wait_for_deleted_namespaces_lasts_for_as_long_as_they_get_fewer(queued, lists):
    clock = Mock(**{"monotonic.return_value": 0})
    times = count(0, 20)
    numbers = iter(queued)

    def list_objects(*_):
        clock.monotonic.return_value = next(times)
        names = ["foreign", *(f"{bed.watches.prefix}-{number}" for number in range(next(numbers)))]
        return None, [{"metadata": {"name": name, **DELETED}} for name in names]

    bed = make_testbed(Mock(**{"list_objects.side_effect": list_objects}))
    with patch.object(survey, "time", clock):
        survey.await_sweeps(bed)
    assert bed.api.list_objects.call_count == lists
