"""A documented bug has one name, which every command accepts. The name of its switch is an alias."""

import json

import pytest

from kubeproof.conformance.scenarios.scenario import load, resolve_bug_name, resolve_switches
from tests import commands

NAME, SWITCH = "controller-stale-leader", "any_state_at_the_start"


@pytest.mark.parametrize("name", [NAME, SWITCH])
def test_either_name_is_accepted(name, tmp_path):
    (tmp_path / "own.yaml").write_text(f"system: control-plane\nexpected: violated\nbugs: [{name}]\n")
    assert (resolve_bug_name(name), resolve_switches([name])) == (NAME, [SWITCH])
    assert load(name) == load(NAME)
    assert load(str(tmp_path / "own.yaml")).bugs == [SWITCH]


def test_bugs_prints_the_counterexample():
    done = commands.run(["bugs", "-v", SWITCH])
    assert done.returncode == 0
    assert ": a second pod is created after 5 steps" in done.stdout
    assert "3. controller-manager crashes" in done.stdout
    assert "replay: kubeproof replay " in done.stdout


def test_simulate_injects_a_bug_by_its_name():
    done = commands.run(["simulate", "raft", "--json", "--seed", "3", "--faults", "crash", "--bug", "raft-vote-not-stored"])
    assert json.loads(done.stdout)["property"] == "durable_state"


def test_a_misspelt_bug_gets_no_table():
    done = commands.run(["bugs", "vote_granted_twise"])
    assert (done.returncode, done.stdout.startswith("INVALID"), done.stdout.split("\n\n")[0].endswith("?")) == (3, True, True)


def test_a_run_that_misses_its_bug_says_so():
    arguments = ["simulate", "raft", "--events", "300"]
    done = commands.run([*arguments, "--bug", "raft-vote-not-stored"])
    assert (done.returncode, "did not expose the injected bug" in done.stdout) == (2, True)
    assert done.stdout.startswith("MISSED  ")
    assert "(injected bug vote_not_stored, no faults, 3 nodes, " in done.stdout
    assert "fix:  inject faults with --faults" in done.stdout
    assert (" 1 election, " in done.stdout, " entries committed, " in done.stdout) == (True, True)
    assert "injected bug" not in commands.run(arguments).stdout
