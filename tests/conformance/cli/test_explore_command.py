"""`kubeproof explore` as users call it: groups, threads, whole states, checkpoints, and what people read."""

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from tests import commands

PROGRAM = Path(sys.executable).parent / "kubeproof"


def kubeproof(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return commands.run(arguments, variables=os.environ | {"XDG_CACHE_HOME": str(folder), "TMPDIR": str(folder)})


def test_people_read_what_happened_and_what_never_did(tmp_path: Path) -> None:
    done = kubeproof(tmp_path, "explore", "election-failover", "--verbose")
    assert done.returncode == 0, done.stderr
    lines = [line.strip() for line in done.stdout.splitlines()]
    assert lines[0] == "HOLDS  the specification election allows all 450 distinct steps of this search"
    assert sum(line.endswith("]") for line in lines) == 9
    assert lines[-1].startswith("passed (479 states, 10 properties checked, ")
    for fact in " steps deep", "actions of election that none of 450 steps takes: ", "steps left out by the search: ":
        assert fact in done.stdout
    assert "cases that no run within these bounds has reached: conflict, fell back from the fast path" in lines
    assert "probability that a state was missed: at most 6.2e-15" in lines
    *short, last = (line.strip() for line in kubeproof(tmp_path, "explore", "election-failover").stdout.splitlines())
    assert short == [*lines[:4], "and 6 more properties", "extent: 479 states, 10 properties checked", *lines[-3:-1]]
    assert last.endswith("-v: scenario, more properties, bounds, statistics")


def test_what_the_scenario_refines_is_judged_or_said_not_to_be(tmp_path: Path) -> None:
    done = kubeproof(
        tmp_path, "explore", "--json", "raft-elections", "--set", "changes=1", "--set", "spares=1", "--set", "add=true"
    )
    answer = json.loads(done.stdout)
    assert (answer["verdict"], list(answer["refines"]), list(answer["not_judged"])) == ("holds", ["membership"], ["raft"])
    assert "changes" in answer["not_judged"]["raft"]
    assert not answer["as_expected"]  # what is skipped is no pass


def test_a_violation_comes_with_the_command_that_replays_it(tmp_path: Path) -> None:
    done = kubeproof(tmp_path, "explore", "register-two-servers")
    assert done.returncode == 1
    [command] = [line.strip() for line in done.stdout.splitlines() if "replay: " in line]
    assert kubeproof(tmp_path, *shlex.split(command.removeprefix("replay: kubeproof"))).returncode == 0


@pytest.mark.parametrize("how", [("--jobs", "1"), ("--jobs", "3"), ("--exact",), ("--checkpoint", "here")])
def test_no_way_to_search_changes_the_outcome(tmp_path: Path, how: tuple[str, ...]) -> None:
    how = tuple(str(tmp_path / "here") if each == "here" else each for each in how)
    done = kubeproof(tmp_path, "explore", "--json", "two-phase-commit", "--set", "managers=5", *how)
    answer = json.loads(done.stdout)
    assert (answer["verdict"], answer["distinct"], answer["complete"]) == ("holds", 8832, True)
    assert answer["generated"] == 84_225
    assert (answer["collision_probability"] == 0) is (how == ("--exact",))


def test_settings_change_options_too(tmp_path: Path) -> None:
    done = kubeproof(tmp_path, "explore", "--json", "raft-elections", "--set", "pre_vote=true", "--set", "terms=1")
    answer = json.loads(done.stdout)
    assert answer["verdict"] == "holds"
    assert answer["labels"]["becomes_pre_candidate"] > 0


def test_a_group_is_listed_and_explored(tmp_path: Path) -> None:
    head, *listed = kubeproof(tmp_path, "explore", "--list", "--group", "full").stdout.splitlines()
    assert head.split() == ["group", "scenario", "system", "what", "happens"]
    assert {line.split()[0] for line in listed} == {"full"}
    everything = kubeproof(tmp_path, "explore", "--list").stdout.splitlines()[1:]
    assert {line.split()[0] for line in everything} == {"quick", "full", "bugs"}


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ((), "expected a SCENARIO"),
        (("register", "two-phase-commit", "--checkpoint", "x"), "expected one SCENARIO"),
        (("register", "--jobs", "0"), "--jobs"),
        (("register", "--group", "slow"), "--group"),
        (("raft-elections-symmetric", "--exact"), "add --set symmetry=false"),
    ],
)
def test_wrong_calls_get_one_line(tmp_path: Path, arguments: tuple[str, ...], problem: str) -> None:
    done = kubeproof(tmp_path, "explore", *arguments)
    assert done.returncode == 3
    assert problem in done.stdout + done.stderr
    assert "Traceback" not in done.stderr


def test_out_keeps_the_run_that_sarif_points_to(tmp_path: Path) -> None:
    arguments = "explore", "register-two-servers", "--out", "runs", "--sarif", "a.sarif"
    assert commands.run(arguments, tmp_path).returncode == 1
    [result] = json.loads((tmp_path / "a.sarif").read_text())["runs"][0]["results"]
    uri = result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"]
    assert (uri.startswith("runs/"), (tmp_path / uri).is_file()) == (True, True)
