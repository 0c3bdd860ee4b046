"""A slow store, or a scheduler with a name, a period or a queue of its own, is no difference by itself."""

import threading
from collections import Counter
from unittest.mock import patch

import pytest

from kubeproof.conformance.conform.cluster import campaign, sandbox
from kubeproof.conformance.conform.cluster.checker.checking import check_trace
from kubeproof.conformance.conform.cluster.environment import Environment
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.cluster.player import Played
from kubeproof.conformance.conform.cluster.survey import Survey, load_probes
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.impl.client.requests import create, delete_by_name, merge
from kubeproof.impl.release import DEFAULT_RELEASE
from tests.conformance.conform.cluster.checker.recording import Recording, make_trace, start_cluster

PENDING = "pods_that_fit_are_bound"


def make_played(case, *properties, commands=0, hurried=()):
    account = Account(findings=[Finding(name, "it differs") for name in properties])
    return Played(case, account, [], ["kubectl"] * commands, [], "", None, hurried=hurried)


def run_campaign(play, jobs, scheduler="batch"):
    """Run two plans. `play` gets a plan with the number of its earlier runs and its pace, and stands in for the cluster."""
    runs = Counter()

    def count_and_play(_bed, _survey, case, pace, _failover):
        runs[case.name] += 1
        return play(case, runs[case.name] - 1, pace)

    bed = sandbox.Testbed(None, None, ["Pod", "Node"], DEFAULT_RELEASE, None, 25, threading.Event())
    agenda = campaign.Agenda(load_cases(["capacity", "taints"]), 0, 0, [], {}, 1, jobs, shrinks=False)
    tested = campaign.Campaign(bed, agenda, Limits(), lambda _: None)
    with (
        patch.object(campaign, "learn_environment", return_value=Environment(scheduler=scheduler)),
        patch.object(campaign, "survey_cluster", return_value=Survey(frozenset(load_probes()), confines_pods=True)),
        patch.object(campaign, "play", count_and_play),
    ):
        tested.run()
    return tested


@pytest.mark.parametrize("jobs", [1, 2])
@pytest.mark.parametrize(("losses", "skipped"), [(3, set()), (100, {"capacity", "taints"})])
def test_a_plan_runs_again_if_a_cloud_has_deleted_its_unready_node(jobs, losses, skipped):
    tested = run_campaign(lambda case, earlier, _: make_played(case)._replace(has_lost_unready_node=earlier < losses), jobs)
    assert (len(tested.played), set(tested.skipped)) == (2, skipped)


def test_the_example_of_a_difference_has_waited_the_whole_patience():
    def play(case, *_):
        if case.name == "capacity":
            return make_played(case, PENDING, commands=4)
        return make_played(case, PENDING, commands=1, hurried=[PENDING])

    assert run_campaign(play, jobs=1).examples[PENDING].case.name == "capacity"


@pytest.mark.parametrize(("is_pending_alone", "reported"), [(False, []), (True, [PENDING])])
def test_a_pending_pod_counts_only_if_it_is_pending_without_the_other_plans(is_pending_alone, reported):
    other_has_ended = threading.Event()
    first_has_ended = threading.Event()

    def play(case, earlier_runs, _):
        if case.name == "taints":
            first_has_ended.wait()
            other_has_ended.set()
            return make_played(case)
        assert not earlier_runs or other_has_ended.is_set()
        first_has_ended.set()
        return make_played(case, PENDING) if is_pending_alone or not earlier_runs else make_played(case)

    tested = run_campaign(play, jobs=2)
    assert ([*tested.examples], tested.unrepeated) == (reported, [])


@pytest.mark.parametrize(("end", "quiet_s"), [("00.1", 1.5), ("04.0", 8), ("50.0", 25)])
def test_a_repetition_waits_longer_than_a_write_has_taken(end, quiet_s):
    request = {"t0": "2025-01-01T00:00:00Z", "t1": f"2025-01-01T00:00:{end}Z", "method": "POST", "path": "/api/v1/nodes"}
    repetitions = set()

    def play(case, earlier_runs, pace):
        if earlier_runs:
            repetitions.add(pace.quiet_s)
        return make_played(case, PENDING)._replace(lines=[("request", request | {"code": 201})])

    run_campaign(play, jobs=1)
    assert repetitions == {quiet_s}


def rename_scheduler(value):
    if isinstance(value, dict):
        return {key: "batch" if key == "schedulerName" else rename_scheduler(child) for key, child in value.items()}
    return [*map(rename_scheduler, value)] if isinstance(value, list) else value


@pytest.mark.long
def test_a_pod_of_an_old_revision_has_the_name_of_the_scheduler_too():
    path = "/apis/apps/v1/namespaces/default/statefulsets"
    spec = {
        "selector": {"matchLabels": {"app": "web"}},
        "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "web:1"}]}},
        "updateStrategy": {"rollingUpdate": {"partition": 1}},
    }
    update = {"spec": {"template": {"spec": {"containers": [{"name": "web", "image": "web:2"}]}}}}
    recording = Recording(start_cluster())
    recording.step(create(path, {"metadata": {"name": "web"}, "spec": spec}))
    recording.step(merge(f"{path}/web", update))
    recording.step(delete_by_name("/api/v1/namespaces/default/pods/web-0"))
    admission = "admission", {"t": recording.lines[0][1]["t"], "scheduler": "batch"}
    account = check_trace(make_trace([admission, *((action, rename_scheduler(args)) for action, args in recording.lines)]))
    assert account.findings == []
    assert "writes_are_explained" in account.checked
