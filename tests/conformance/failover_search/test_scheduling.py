"""The order of the searches, what an unfinished one still tells, and what a user sees while they run."""

import json
import multiprocessing
import signal
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.explore.explorer import Statistics
from kubeproof.conformance.failover_search import result as of_result
from kubeproof.conformance.failover_search import running, scheduling, sizing
from kubeproof.conformance.run.text.progress import open_progress
from kubeproof.conformance.run.text.terminal import ERASE_ROW_ABOVE
from tests.conformance.failover_search.files import keep_apart, make_budget, make_workload, write_objects

DB = make_workload("StatefulSet", "db", 2)
JOB = make_workload("Job", "sum", completions=1)
APART = make_workload("Deployment", "web", 2, keep_apart("web"))


@pytest.fixture(autouse=True)
def _work_in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setenv("KUBEPROOF_NO_CACHE", "1")


def explore(*objects, **options):
    return kubeproof.explore("failover", write_objects(Path("app.yaml"), *objects), **{"jobs": 1, "suggestions": False} | options)


def search(workload, *arguments):
    """Return the JSON of a search."""
    command = ["failover", write_objects(Path("app.yaml"), workload), "--search", "--json", *arguments]
    return json.loads(CliRunner().invoke(cli, command, catch_exceptions=False).stdout)


def read(result):
    return " ".join(result.text.split())


def watch(monkeypatch, note):
    """Call `note` before each search."""

    def explore_scenario(name, scenario, limits, how):
        note(scenario)
        return original(name, scenario, limits, how)

    original = running.explore_scenario
    monkeypatch.setattr(running, "explore_scenario", explore_scenario)


def test_a_second_delay_comes_before_a_larger_size_and_each_claim_has_its_size(monkeypatch):
    sizes = []
    watch(monkeypatch, lambda scenario: sizes.append((scenario.size["replicas"], scenario.size["delays"])))
    found = explore(DB, fault="crash,partition")
    assert sizes == [(1, 1), (1, 2), (2, 1)]
    claims = [(each.purpose, each.replicas, each.delays, "no_lost_pod" in each.held) for each in found.searches]
    assert claims == [("main", 2, 1, True), ("second_delay", 1, 2, True)]
    assert "covers a rollout with 2 replicas; with a second delay, it covers a rollout with 1 replica " in read(found)


@pytest.mark.parametrize("options", [{"replicas": 2}, {"always": {"few": 'objects("pods").size() < 9'}}], ids=["set", "rule"])
def test_a_search_that_starts_above_the_smallest_size_also_searches_that_without_simplifications(options):
    found = explore(make_workload("ReplicaSet", "web", 2), fault="crash", delays=0, **options)
    main, smallest = found.searches
    assert (main.replicas, smallest.replicas, smallest.purpose, smallest.simplifications) == (2, 1, "smallest_size", [])
    assert "bound_once" in smallest.held
    assert ("bound_once" in main.held) == (not main.simplifications)
    assert [name for name in main.simplifications if name not in found.text] == []


def test_an_unfinished_second_delay_adds_its_hazards_and_claims_nothing(monkeypatch):
    settings = "--no-suggestions", "--jobs", "1", "--set", "fault=pause", "deletions=0"
    monkeypatch.setattr(scheduling, "SECOND_DELAY_STATES", 430)
    monkeypatch.setattr(running, "OVERRUN", 1)
    found = search(JOB, *settings)
    main, deeper = found["searches"]
    assert (found["verdict"], found["complete"], deeper["verdict"], deeper["held"]) == ("holds", True, "unknown", [])
    assert {*deeper["hazards"]} - {*main["hazards"]} == {"miscounted_job"}
    hazards = {hazard["id"]: hazard for hazard in found["observable"] if hazard["steps"]}
    assert [hazards[id_]["found_with"]["delays"] for id_ in ("more_pods", "miscounted_job")] == [1, 2]
    assert [hazards[id_]["answer"]["is_complete"] for id_ in ("more_pods", "miscounted_job")] == [True, False]
    assert kubeproof.replay(hazards["miscounted_job"]["run"]).holds


def test_a_forbidden_hazard_does_not_pass_on_a_part_of_the_second_delay(monkeypatch):
    monkeypatch.setattr(scheduling, "SECOND_DELAY_STATES", 0)
    options = {"fault": "pause", "deletions": 0}
    assert "miscounted_job" not in explore(JOB, **options).hazards
    assert explore(JOB, **options, forbid="miscounted_job").verdict == "violated"


def test_evictions_name_their_simplifications_even_at_their_smallest_size():
    found = explore(make_workload("Deployment", "web", 2), make_budget("web", minAvailable=1), fault="crash", delays=0)
    [eviction] = [each for each in found.searches if each.activity == "eviction"]
    assert (eviction.replicas, "counted_pods" in eviction.simplifications, "bound_once" in eviction.held) == (2, True, False)
    assert "all but the first and smallest search of a workload rest on the simplifications classes_of_pods" in read(found)


def test_a_size_with_counted_pods_is_tried_although_the_whole_model_would_not_fit(monkeypatch):
    web = make_workload("Deployment", "web", 2)
    smallest = explore(web, fault="crash", delays=0, replicas=1).distinct
    monkeypatch.setattr(scheduling, "SHARE_MAX", smallest * 2**sizing.GROWTH // 2)
    assert [each.replicas for each in explore(web, fault="crash", delays=0).searches] == [2]


def test_a_lost_worker_of_a_second_delay_is_no_pass(monkeypatch):
    def kill(scenario):
        if scenario.size["delays"] == 2 and multiprocessing.parent_process():
            signal.raise_signal(signal.SIGKILL)

    watch(monkeypatch, kill)
    assert explore(make_workload("StatefulSet", "db", 1), fault="crash,restore", jobs=2).verdict == "unknown"


@pytest.mark.parametrize(
    ("levels", "continues"), [([10, 40, 50], True), ([10, 40, 60], False), ([10, 60, 40], True), ([10, 90, 60], False)]
)
def test_only_a_search_whose_levels_shrink_may_exceed_its_budget(levels, continues):
    assert running.may_continue(Statistics(distinct=sum(levels), levels=levels), 100) == continues


def test_a_search_is_not_abandoned_just_before_its_end(monkeypatch):
    db = make_workload("StatefulSet", "db", 1)
    states = explore(db, fault="partition", delays=1).distinct
    monkeypatch.setattr(of_result, "STATES_MAX", states * 9 // 10)
    assert explore(db, fault="partition", delays=1).holds


@pytest.mark.parametrize(("rule", "is_decided"), [("< 9", True), (">= 2", False)])
def test_an_invariant_that_is_too_large_names_the_size_at_which_it_holds(monkeypatch, rule, is_decided):
    def run_size(searcher, search, scenario, _most):
        is_too_large = scenario.invariants and scenario.size["replicas"] == 3
        return original(searcher, search, scenario, 0 if is_too_large else None)

    original = running.Searcher.run_size
    monkeypatch.setattr(running.Searcher, "run_size", run_size)
    monkeypatch.setattr(of_result, "STATES_MAX", 0)
    always = {"few": f'objects("pods").size() {rule}'}
    found = explore(make_workload("StatefulSet", "db", 3), fault="none", delays=0, always=always)
    assert (found.verdict, found.properties["few"], found.properties["bound_once"]) == ("unknown", "unknown", "holds")
    assert ("it holds with 2 of 3 replicas" in read(found)) == is_decided


def test_fixes_are_tested_by_workers_with_the_same_outcome(monkeypatch, tmp_path):
    def try_fixes(jobs):
        found = search(APART, "--jobs", jobs, "--set", "fault=etcd-leader,restore", "workload=creation", "delays=1")
        return [hazard.get("fixes") for hazard in found["observable"]]

    def note_trial(scenario):
        if scenario.given.get("host_port") and multiprocessing.parent_process():
            (tmp_path / "worker").touch()

    watch(monkeypatch, note_trial)
    alone = try_fixes("1")
    assert ["removed"] in [[fix["outcome"] for fix in fixes or ()] for fixes in alone]
    assert not (tmp_path / "worker").exists()
    assert try_fixes("2") == alone
    assert (tmp_path / "worker").exists()


@pytest.mark.parametrize("jobs", [1, 2])
def test_a_terminal_shows_each_hazard_once_until_the_result_is_there(capsys, jobs):
    with open_progress("exploring states", lambda _: None):
        explore(make_workload("StatefulSet", "db", 1), fault="partition,restore", delays=1, jobs=jobs)
    output, errors = capsys.readouterr()
    *rows, end = errors.split("\n")
    assert sorted(row.split()[1] for row in rows) == ["deleted_replacement", "duplicate_pod", "lost_write"]
    assert (output, end) == ("", ERASE_ROW_ABOVE * 3)


def test_a_hazard_is_shown_before_its_search_ends_and_never_in_a_pipe(capsys, monkeypatch):
    def explore_scenario(*arguments):
        result = original(*arguments)
        shown.append(capsys.readouterr().err)
        return result

    shown = []
    original = running.explore_scenario
    monkeypatch.setattr(running, "explore_scenario", explore_scenario)
    db = make_workload("StatefulSet", "db", 1)
    explore(db, fault="partition", delays=1)
    with open_progress("exploring states", lambda _: None):
        explore(db, fault="partition", delays=1)
    assert shown[0] == ""
    assert shown[1].startswith("found deleted_replacement in the rollout of StatefulSet prod/db: ")
