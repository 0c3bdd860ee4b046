"""The sentences in which a search of a failover says what holds, how far it has gone, and what its steps do."""

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.explore.failover_bounds import FAULT_NOUNS, format_amounts, format_untried, summarize_bounds
from kubeproof.conformance.commands.explore.failover_claims import CAUSES, GUARANTEES, HARMS, state_guarantees
from kubeproof.conformance.failover_search.result import ALL_HAZARDS
from kubeproof.conformance.report.steps import merge_repeated_steps
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.run.text.story import Remark, join_remarks, number_steps
from kubeproof.conformance.systems.coordinated_election.properties import LEADER_RETURNS, ONE_LEADER
from kubeproof.conformance.systems.election.takeover import TAKEN_OVER
from kubeproof.conformance.systems.kubernetes.failover_model.checks import properties
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults


def test_each_fault_hazard_and_guarantee_has_its_words():
    assert (*FAULT_NOUNS,) == (*CAUSES,) == faults.KINDS
    assert all(name_faults(kind).replace("_", " ") in noun for kind, noun in FAULT_NOUNS.items())
    assert (*HARMS,) == ALL_HAZARDS
    assert {*GUARANTEES} == {*properties.GUARANTEES, ONE_LEADER.id, LEADER_RETURNS, TAKEN_OVER}


@pytest.mark.parametrize(
    ("searches", "sentence"),
    [
        (["fault=crash faults=2"], "at most 2 leader crashes (faults=2)"),
        (
            ["fault=none faults=1 delays=1 lag=2"],
            "at most 1 late write or stale cache (delays=1); a cache lags by up to 2 objects (lag=2)",
        ),
        (["fault=none delays=0 lag=2"], "no late write or stale cache (delays=0)"),
        (["fault=node faults=1 outages=0"], "at most 1 worker node loss (faults=1); no further worker outage (outages=0)"),
        (["fault=none lag=2", "fault=none lag=3"], "a cache lags by up to 3 objects (lag=3; only 2 in some searches)"),
        (["fault=none outages=0", "fault=none outages=1"], "at most 1 worker outage (outages=1; none in some searches)"),
    ],
)
def test_the_bounds_say_what_a_run_may_have(searches, sentence):
    assert [*format_amounts(searches, has_sizes=False)] == [f"bounds (--set changes them): {sentence}"]


def test_several_kinds_of_fault_are_listed():
    assert "faults tried: leader pause, etcd restore" in format_amounts(["fault=pause,restore faults=1"], has_sizes=False)
    summary = summarize_bounds(["fault=pause,restore faults=1"], has_sizes=False)
    assert summary == "each run has at most 1 fault (only pause or restore)"


def test_a_fault_counts_as_tried_only_if_a_run_can_have_it():
    [line] = format_untried(ExplorationDetails(settings="fault=crash faults=0 outages=1"))
    assert line.startswith("faults not tried: leader crash, ")
    assert "worker node loss" not in line


@pytest.mark.parametrize(
    ("reached", "opening"),
    [
        (["more_pods"], ""),
        (["outage"], "if an administrator repairs the outage: "),
        (["outage", "lost_write"], "except after a restore: "),
    ],
)
def test_a_guarantee_names_the_hazard_that_limits_it(reached, opening):
    hazards = [ExploredHazard(name, "", steps=[]) for name in reached]
    assert [*state_guarantees(["bound_once"], hazards, "with 1 fault")] == [
        f"{opening}no pod is bound twice, in every run with 1 fault"
    ]


def test_repeated_steps_are_one_line_and_a_loop_keeps_its_start():
    story = ["a", "b", "b", "b", Remark("again:"), "b", "c", "c"]
    assert number_steps(story) == ["1. a", "2. b", "3. b", "4. b", "again:", "5. b", "6. c", "7. c"]
    steps = join_remarks(story)
    assert merge_repeated_steps(steps) == ("a", "b (3 times)", "again: b", "c", "c")


@pytest.mark.parametrize(
    ("words", "fragments"),
    [
        (
            "failover --forbid deleted_orphan --set workload=orphan-deletion fault=none deletions=0",
            ["does not see this yet, as its watch of pods lags", "a user deletes ReplicaSet web with --cascade=orphan"],
        ),
        (
            "failover --forbid repeated_work --set workload=job fault=etcd-leader deletions=0",
            ["(conditions.Complete: none -> True, ", "unless there is a fault; make the Job's work idempotent"],
        ),
        ("failover --forbid concurrent_jobs --set workload=cronjob deletions=0", ["(active: none -> web-"]),
        (
            "coordinated-election --forbid election_stalled --set component=kube-scheduler fault=crash,lose_grant",
            ["the leader scheduler-1 crashes", "6. 2.5 seconds pass", "(which does not respond)", "does not retry"],
        ),
        (
            "coordinated-election --forbid two_leaders_by_clock --set component=kube-scheduler fault=skew",
            ["scheduler-1 and scheduler-2 act as leader", "scheduler-1 (whose response looks outdated)"],
        ),
    ],
)
def test_steps_are_told_in_the_words_of_kubernetes(tmp_path, words, fragments):
    text = CliRunner().invoke(cli, ["explore", "-v", "--jobs", "1", "--out", str(tmp_path), *words.split()]).stdout
    assert [fragment for fragment in fragments if fragment not in text] == []
