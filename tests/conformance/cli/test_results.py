"""What people read: short results by default, everything with -v, and rows that fit the terminal."""

import json
import os
import re
import sys
from collections import Counter
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.commands.prove.text import state_theorem
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.models.end_to_end import EXCEPTIONS
from tests import commands

ROOT = Path(__file__).parents[3]


def pretend_terminal():
    sys.stdout.isatty = lambda: True


def run(command, columns=None):
    variables = os.environ | {"COLUMNS": str(columns or 40), "NO_COLOR": "1"}
    return commands.run(command.split(), ROOT, variables, patches=[pretend_terminal] if columns else [])


@pytest.mark.parametrize(
    "command",
    [
        "check traces/good-plain.ndjson",
        "simulate raft --events 500",
        "explore failover --jobs 1",
        "manifests docs/examples/api.yaml --event install --jobs 1",
    ],
)
def test_a_result_that_holds_has_at_most_six_lines(command):
    done = run(command)
    assert done.returncode == 0
    assert len(done.stdout.splitlines()) <= 6


def test_a_found_bug_has_at_most_six_lines_before_the_ending():
    done = run("bugs raft-vote-granted-twice")
    block, ending = done.stdout.split("\nok: ")
    assert (done.returncode, len(ending.splitlines())) == (0, 2)
    assert len(block.splitlines()) <= 6


@pytest.mark.parametrize("columns", [None, 80])
def test_a_result_with_hazards_fits_a_screen(columns):
    done = run("explore failover --set fault=pause deletions=0 --jobs 1", columns)
    assert (done.returncode, done.stdout.split()[0]) == (0, "HAZARD")
    assert len(done.stdout.splitlines()) <= 24


def test_a_search_without_faults_counts_none():
    text = run("explore failover --set fault=none faults=1 --jobs 1").stdout
    assert "the built-in replicaset with " in text
    assert "; no fault happens; each run has at most 1 late write" in text


@pytest.mark.parametrize("columns", [80, 100])
@pytest.mark.parametrize(
    "command",
    [
        "check -v traces/bad-learner-counted-as-voter.ndjson",
        "failover conformance/cli/examples/cluster.yaml --seeds 0",
        "failover --lease 15s",
        "schedule --cluster docs/examples/cluster.yaml --pod docs/examples/database.yaml",
    ],
)
def test_a_terminal_has_the_words_of_a_pipe_in_rows_that_fit(command, columns):
    shown = run(command, columns).stdout
    piped = run(command).stdout
    assert max(map(len, shown.splitlines())) <= columns < max(map(len, piped.splitlines()))
    words, expected = (Counter(re.findall(r"[a-z_-]+", text)) for text in (shown, piped))
    if shown.count("\n\n") > piped.count("\n\n"):  # A table that is too wide is split, and repeats its first column.
        table = piped.split("\n\n")[-2]
        expected.update(word for row in table.splitlines() for word in re.findall(r"[a-z_-]+", row.partition("  ")[0]))
    assert words == expected


def test_unchecked_properties_are_counted_and_verbose_has_their_reasons():
    command = "check docs/examples/misplaced-pod.ndjson"
    unchecked = json.loads(run(f"{command} --json").stdout)["not_judged"]
    assert re.search(rf", {len(unchecked)} not checked, .* -v: .*unchecked properties", run(command).stdout.splitlines()[-1])
    text = run(f"{command} -v").stdout
    for reason, count in Counter(unchecked.values()).items():
        names = ", ".join(name for name in unchecked if unchecked[name] == reason)
        assert (f"  {count} properties: {reason} ({names})" if count > 5 else f"  {names}: {reason}") in text.splitlines()


@pytest.mark.parametrize(
    "command",
    [
        "check traces/good-plain.ndjson",
        "explore two-phase-commit",
        "failover conformance/cli/examples/cluster.yaml",
        "manifests docs/examples/api.yaml",
        "simulate raft",
    ],
)
def test_a_limit_is_named_with_what_to_do(command):
    text = run(f"{command} --time-limit 0").stdout
    assert "time limit of 0 s reached" in text
    assert "with a higher --time-limit" in text


def test_a_failover_names_its_workload_and_fault():
    text = run("explore failover --set fault=pause deletions=0 --jobs 1").stdout
    assert re.search(r"built-in replicaset with .* 1 fault \(only pause\)", text)


@pytest.mark.parametrize("options", ["", "--clock-ratio 1.1", "--renew 13 --retry 3", "--component kube-controller-manager"])
def test_the_advised_lease_is_the_shortest_that_holds(options):
    [added] = re.findall(r"lease-duration by (\d+) s", run(f"failover {options} --lease 15s").stdout)
    assert [run(f"failover {options} --lease {start + int(added)}").returncode for start in (14, 15)] == [1, 0]


@pytest.mark.parametrize("name", EXCEPTIONS)
def test_an_exception_is_no_guarantee_and_no_theorem(name):
    def make_result(account):
        return decide(account).make_result(f"end_to_end {name}", "proof", ProofDetails(spec="end_to_end", sentence="It races."))

    confirmed = make_result(Account([name]))
    assert format_plain_text([present(confirmed)]).startswith(f"HAZARD  end_to_end {name} is an exception of the theorem")
    assert state_theorem([confirmed]) == ""
    assert format_plain_text([present(make_result(Account([name], gaps=[Gap(GapKind.LIMIT, "late")])))]).startswith("UNKNOWN")


def test_the_audit_policy_logs_the_bodies_of_writes_but_not_of_secrets():
    rules = yaml.safe_load(run("check --audit-policy").stdout)["rules"]
    assert rules[0]["level"] == "Metadata"
    assert "secrets" in rules[0]["resources"][0]["resources"]
    [with_bodies] = [rule for rule in rules if rule["level"] == "RequestResponse"]
    assert {"create", "update", "patch", "delete"} <= {*with_bodies["verbs"]}
