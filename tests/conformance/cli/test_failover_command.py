"""`kubeproof failover` also spells `explore failover` and `failover-time`."""

import json

import click
import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.explore import cli as explore

ALL_FAULTS = "fault=crash,pause,partition,apiserver,etcd-leader,machine,restore,node"


def read_result(words):
    result = json.loads(CliRunner().invoke(cli, [*words.split(), "--json"]).stdout)
    del result["seconds"]
    return result


def test_jobs_is_accepted_without_a_search(tmp_path):
    cluster = tmp_path / "cluster.yaml"
    cluster.write_text("zones: {a: {control-plane: 3, workers: 1}}\nfailures: [node]")
    for words in ([str(cluster), "--seeds", "0"], ["--lease", "30s"]):
        assert CliRunner().invoke(cli, ["failover", *words, "--jobs", "1"]).stdout.startswith("HOLDS")


def test_the_timers_are_those_of_failover_time():
    options = "--lease 20s --retry 1s --clock-ratio 1.01 --component kube-scheduler"
    assert read_result(f"failover {options}") == read_result(f"failover-time {options}")


@pytest.mark.parametrize(
    ("words", "old"),
    [
        ("--search", f"--set {ALL_FAULTS}"),
        ("a.yaml --search --set nodes=3 faults=2 --release 1.34", f"a.yaml --set nodes=3 faults=2 {ALL_FAULTS} --release 1.34"),
        ("--search --set fault=pause --forbid more_pods --always a=true", "--set fault=pause --forbid more_pods --always a=true"),
        ("--search --all --pairs", "--all --pairs"),
    ],
)
def test_the_search_is_that_of_explore_with_all_faults(monkeypatch, words, old):
    monkeypatch.setattr(explore, "run_exploration", lambda options, *_, **__: options)
    searched = cli.commands["failover"].main(words.split(), standalone_mode=False)
    assert searched == cli.commands["explore"].main(["failover", *old.split()], standalone_mode=False)


@pytest.mark.parametrize("words", ["failover --interactive", "explore failover --interactive"])
def test_the_page_allows_all_faults(monkeypatch, words):
    monkeypatch.setattr(explore, "serve_scenario", lambda scenario: scenario)
    name, *arguments = words.split()
    assert ALL_FAULTS in cli.commands[name].main(arguments, standalone_mode=False).format_settings()


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        ("", "expected a FILE"),
        ("--seeds 0", "expected a FILE with --seeds"),
        ("a.yaml --lease 20s", "expected no FILE with --lease"),
        ("a.yaml --forbid more_pods", "expected --search with --forbid"),
        ("--search --renew 5s", "expected no --renew with --search"),
        ("--interactive --json", "expected no --json with --interactive"),
    ],
)
def test_an_option_of_another_job_is_rejected(words, problem):
    with pytest.raises(click.UsageError, match=problem):
        cli.main(["failover", *words.split()], standalone_mode=False)


@pytest.mark.parametrize(
    ("faults", "word", "untried"), [("crash", "HOLDS", "pause, partition, "), ("pause", "HAZARD", "crash, partition, ")]
)
def test_a_search_names_its_news_its_bounds_and_the_faults_that_it_has_not_tried(faults, word, untried):
    done = CliRunner().invoke(cli, ["failover", "--search", "--jobs", "1", "--set", f"fault={faults}", "deletions=0"])
    assert done.stdout.split()[0] == word
    assert f"faults not tried: {untried}" in done.stdout
    for bound in [
        "masters=3",
        "nodes=2",
        "replicas=1",
        "faults=1",
        "delays=1",
        "lag=2",
        "deletions=0",
        "scalings=0",
        "outages=0",
    ]:
        assert f"({bound})" in done.stdout


def test_the_help_of_the_search_describes_all_its_faults_and_not_one_scenario():
    text = " ".join(CliRunner().invoke(cli, ["failover", "--search", "--help"]).stdout.split())
    assert "tries each kind of fault below at every moment" in text
    assert "The scenario" not in text
