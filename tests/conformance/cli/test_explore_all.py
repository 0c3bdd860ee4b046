"""`kubeproof explore failover --all`: the table, its JSON, and the copy of it in the manual."""

import json
import re
from pathlib import Path

import pytest

from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from tests import commands

TABLE = Path(__file__).with_name("failover_hazards.tsv")
"""Each hazard of Kubernetes 1.36, with the built-in workloads that have it and the faults that cause it."""
SMALL = "--set", "workload=replicaset", "deletions=0"


def explore_all(folder, *options):
    return commands.run(["explore", "failover", "--all", "--out", str(folder), *options])


def printed_rows(output, block=0):
    table = [text for text in output.split("\n\n") if text.startswith("hazard ")][block]
    return [re.split(r"  +", line) for line in table.splitlines()[1:]]


def expected_rows():
    return [line.split("\t") for line in TABLE.read_text().splitlines()]


def test_the_table_has_the_expected_rows_and_explains_its_hazards(tmp_path):
    done = explore_all(tmp_path, "--set", "workload=replicaset")
    assert (done.returncode, done.stdout.split()[0]) == (0, "HAZARD")
    own = [[hazard, "replicaset", faults] for hazard, workloads, faults in expected_rows() if "replicaset" in workloads]
    assert printed_rows(done.stdout) == own
    assert done.stdout.count("can cause surplus pods [more_pods") == 1
    assert "miscounted_job" not in done.stdout


def test_the_expected_rows_have_each_hazard_of_the_built_in_workloads():
    assert [*dict.fromkeys(row[0] for row in expected_rows()), "broken_anti_affinity", "stranded_pod"] == [*HAZARDS]


@pytest.mark.slow
def test_the_whole_table(tmp_path, monkeypatch):
    monkeypatch.setattr(commands, "TIMEOUT_S", 900)
    done = explore_all(tmp_path)
    assert (done.returncode, printed_rows(done.stdout)) == (0, expected_rows())


def test_json_has_a_result_for_each_cell_and_forbids_a_hazard_where_it_exists(tmp_path):
    done = explore_all(tmp_path, *SMALL, "--json", "--forbid", "outage")
    results = {each["fault"]: each for each in map(json.loads, done.stdout.splitlines())}
    assert (done.returncode, len(results)) == (1, 9)
    assert [fault for fault, each in results.items() if each["verdict"] != "holds"] == ["restore"]
    assert (results["pause"]["subject"], results["pause"]["workload"]) == (
        "failover workload=replicaset fault=pause",
        "replicaset",
    )


def test_a_forbidden_hazard_is_called_a_hazard(tmp_path):
    done = explore_all(tmp_path, *SMALL, "fault=pause", "--forbid", "two_leaders")
    assert (done.returncode, done.stdout.split()[0]) == (1, "HAZARD")
    assert "FAILED: 1 hazard (" in done.stdout
    assert re.search(r"a paused leader .* \[two_leaders\]\n  --> .*: replicaset\n", done.stdout)
    assert "controller-manager-1 is paused until controller-manager-2 takes over" in done.stdout
    assert "VIOLATED" not in done.stdout


def test_a_forbidden_hazard_gets_a_second_delay_in_a_table_too(tmp_path):
    options = "--forbid", "miscounted_job", "--set", "workload=cronjob", "fault=pause"
    done = explore_all(tmp_path, *options)
    assert (done.returncode, "fails the check [miscounted_job]" in " ".join(done.stdout.split())) == (1, True)
    assert explore_all(tmp_path, *options, "delays=1").returncode == 0
    passed = explore_all(tmp_path, "--forbid", "more_pods", *SMALL, "fault=none")
    assert "more_pods, nor does a run of the smallest size with no fault and at most 2 delays" in " ".join(passed.stdout.split())


def test_a_table_without_hazards_says_what_holds(tmp_path):
    done = explore_all(tmp_path, *SMALL, "fault=none")
    assert done.stdout.split()[0] == "HOLDS"
    assert "no run with no fault and at most 1 delay reaches a hazard: more_pods, " in " ".join(done.stdout.split())


def test_a_cell_that_reaches_a_limit_is_unknown(tmp_path):
    done = explore_all(tmp_path, *SMALL, "fault=pause", "--time-limit", "0")
    assert done.returncode == 2
    assert "may have more hazards: replicaset with fault=pause (time limit of 0 s reached" in done.stdout
    assert "no order of events" not in done.stdout
    assert (done.stdout.count("UNKNOWN"), done.stdout.count("fix: ")) == (1, 1)


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        (["register"], "expected a failover, as in `kubeproof explore failover --all`, got register"),
        (["failover", "failover-job"], "expected one SCENARIO"),
        (["failover", "--walks", "1"], "--walks cannot be combined with --all"),
        (["failover", "--forbid", "more_pod"], "more_pods"),
        (["failover", "--set", "workload=pod"], "replicaset"),
        (["failover", "--pairs", "--set", "faults=2"], "expected faults=1"),
    ],
)
def test_what_has_no_table_is_refused(arguments, problem):
    done = commands.run(["explore", "--all", *arguments])
    assert done.returncode == 3
    assert problem in done.stderr


def test_a_mix_is_one_column(tmp_path):
    done = explore_all(tmp_path, *SMALL, "fault=pause,restore", "faults=2", "nodes=1")
    rows = [[hazard, "replicaset", "pause and restore"] for hazard in ("more_pods", "two_leaders", "outage", "lost_write")]
    assert (done.returncode, printed_rows(done.stdout)) == (0, rows)
    assert "when these faults are allowed together" in done.stdout


def test_pairs_add_the_hazards_that_neither_fault_causes_alone(tmp_path):
    done = explore_all(tmp_path, "--pairs", *SMALL, "fault=machine,pause", "nodes=1")
    assert printed_rows(done.stdout) == [
        ["more_pods", "replicaset", "pause, machine_loss"],
        ["two_leaders", "replicaset", "pause"],
    ]
    pairs = printed_rows(done.stdout, 1)
    assert pairs == [[hazard, "replicaset", "machine_loss twice"] for hazard in ("outage", "lost_write")]
    assert "a lost control-plane node (2 times) can stop the cluster [lost_write, outage]" in done.stdout


def test_a_table_does_not_hold_if_no_search_has_a_required_property(tmp_path):
    done = explore_all(tmp_path, *SMALL, "fault=none", "--require", "bound_twice")
    assert (done.returncode, done.stdout.split()[0]) == (2, "UNKNOWN")
    assert "'bound_twice' does not exist in this check, did you mean bound_once" in done.stdout
    assert "HOLDS" not in done.stdout
