"""A cluster that never comes to rest gets its verdict after a bounded amount of work, and a check ends with the test."""

import threading
from functools import cache
from types import SimpleNamespace
from unittest.mock import Mock, patch

import pytest

from kubeproof.conformance.conform.cluster import player
from kubeproof.conformance.conform.cluster.checker import replay
from kubeproof.conformance.conform.cluster.checker.checking import RESTLESS, list_unmet
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.cluster.repeating import repeat_plan
from kubeproof.conformance.conform.cluster.sandbox import Stopped, UntilStopped
from kubeproof.conformance.conform.cluster.survey import Survey
from kubeproof.conformance.operators.properties import CONVERGES
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.impl.client.requests import REPLICA_SETS, merge
from kubeproof.impl.release import DEFAULT_RELEASE
from tests.conformance.conform.cluster.checker.recording import Recording, check_lines, make_trace, start_cluster
from tests.conformance.conform.cluster.checker.test_whole_cluster import create_workload
from tests.conformance.conform.cluster.test_patience import make_testbed

SURVEY = Survey(frozenset(), confines_pods=True)


@cache
def record_loop():
    """Return a trace whose last step resizes a ReplicaSet back and forth, and the test's report of that."""
    recording = Recording(start_cluster()).step(create_workload(REPLICA_SETS, 1))
    for replicas in (2, 1, 2, 1):
        recording.send(merge(REPLICA_SETS.path("default", "web"), {"spec": {"replicas": replicas}}))
        recording.cluster.run_for(1)
    recording.note("difference", property=CONVERGES, code="pods", message="the cluster does not stop writing pods")
    return recording.lines


def count_checked_changes(lines):
    with (
        patch.object(replay, "RESTLESS_CHANGES_MAX", 5),
        patch.object(replay, "check_change", wraps=replay.check_change) as check_change,
    ):
        return check_lines(lines), check_change.call_count


def test_only_the_first_changes_of_an_endless_step_are_checked():
    trace = make_trace(record_loop())
    account, checked = count_checked_changes(record_loop())
    assert checked == sum(change.time <= trace.rests[0].time for change in trace.changes) + 5 < len(trace.changes)
    assert [finding.property for finding in decide(account).violations] == [CONVERGES]
    assert account.outside["writes_are_explained"] == RESTLESS


def test_all_changes_of_a_step_that_is_only_long_are_checked():
    account, checked = count_checked_changes(record_loop()[:-1])
    assert checked == len(make_trace(record_loop()).changes)
    assert RESTLESS not in account.outside.values()


@pytest.mark.parametrize(("changes", "reported"), [(player.CHANGES_MAX + 1, [CONVERGES]), (player.LOOP_MIN, [])])
def test_a_failed_report_of_a_kubelet_does_not_hide_a_hot_loop(changes, reported):
    sandbox = Mock(bed=make_testbed(), changed_at=float("inf"), trace=make_trace(record_loop()))
    sandbox.kubelets.failure = "the pod is not found"
    player._Player(sandbox, SURVEY, *load_cases(["replicaset"]), player.Pace(0))._end_without_convergence(changes)
    assert [call.kwargs["property"] for call in sandbox.record.call_args_list] == reported


def test_each_check_of_a_plan_ends_when_the_test_is_stopped():
    stopped = threading.Event()
    stopped.set()
    bed = make_testbed()._replace(stopped=stopped)
    trace = make_trace(record_loop())
    sandbox = SimpleNamespace(bed=bed, trace=trace, loss="", close=lambda: None)
    with patch.object(player, "Sandbox", return_value=sandbox), patch.object(player._Player, "run"), pytest.raises(Stopped):
        player.play(bed, SURVEY, *load_cases(["replicaset"]), player.Pace(0))
    with pytest.raises(Stopped):
        list_unmet(trace, trace.end, limits=UntilStopped(stopped))
    played = player.Played(None, Account(findings=[Finding(CONVERGES, "it loops")]), record_loop(), [], [], "", None)
    with pytest.raises(Stopped):
        repeat_plan(played, pytest.fail, set(), DEFAULT_RELEASE, UntilStopped(stopped))
