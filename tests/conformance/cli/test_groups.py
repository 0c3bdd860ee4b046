"""`kubeproof verify --shipped` prints what does not hold, the table of parts, and whether it fails."""

import json
from importlib import import_module
from pkgutil import iter_modules, walk_packages

import click
import pytest

from kubeproof.conformance import cli as package
from kubeproof.conformance import commands as folders
from kubeproof.conformance.cli.main import GROUPS, cli
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.verify.checks import explore_smallest
from kubeproof.conformance.commands.verify.cli import print_groups
from kubeproof.conformance.report.opening import list_amounts
from kubeproof.conformance.run.results.decision import Account, decide, report_gap
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from tests import commands
from tests.timing import expire_after

PROVEN = decide(Account(["one_leader"])).make_result("raft", "proof")
EMPTY = decide(Account()).make_result("empty", "exploration")
WRONG = Result("failover", "exploration", Verdict.VIOLATED, "bound_once", "A pod is bound twice.")
RESULTS = [("proofs", [PROVEN, PROVEN]), ("explorations", [EMPTY, WRONG, PROVEN])]


def test_failures_come_first_and_a_log_gets_the_progress(capsys):
    assert print_groups(RESULTS, Report(as_json=False)) == 1
    printed, progress = capsys.readouterr()
    groups = [line.partition(" (")[0] for line in progress.splitlines()]
    assert groups == ["proofs: 2 of 2 checks passed", "explorations: 1 of 3 checks passed"]
    wrong, empty, table, ending = printed.split("\n\n")
    assert [block.split()[0] for block in (wrong, empty, table)] == ["VIOLATED", "UNKNOWN", "part"]
    assert "failover" in wrong
    assert "empty" in empty
    assert ending.splitlines()[-1].startswith("FAILED: 1 problem, 1 incomplete check (3 of 5 checks passed, ")


def test_a_part_that_checked_nothing_is_no_pass(capsys):
    assert print_groups([("explorations", [PROVEN, EMPTY])], Report(as_json=False)) == 2
    assert capsys.readouterr().out.startswith("UNKNOWN  ")


def test_a_search_that_a_limit_has_stopped_is_only_counted(capsys):
    stopped = explore_smallest("register", expire_after(checks=0))
    assert print_groups([("explorations", [stopped])], Report(as_json=False, time_limit=9)) == 2
    printed = capsys.readouterr().out
    assert "register" not in printed
    assert "a limit has stopped 1 check" in printed


def test_the_parts_that_a_limit_has_stopped_are_only_counted(capsys):
    stopped = report_gap("raft", "proof", Gap(GapKind.LIMIT, "time limit of 0 s reached"))
    assert print_groups([("proofs", [stopped, stopped, EMPTY])], Report(as_json=False, time_limit=9)) == 2
    shown, counted, _, ending = capsys.readouterr().out.split("\n\n")
    assert "empty" in shown
    assert counted.splitlines() == [
        "UNKNOWN  a limit has stopped 2 checks",
        "  why:  time limit of 0 s reached",
        "  fix:  run it again with a higher --time-limit",
    ]
    assert ending.splitlines()[-1].startswith("FAILED: 2 incomplete checks (0 of 3 checks passed, ")


def test_json_has_every_part(capsys):
    print_groups(RESULTS, Report(as_json=True))
    subjects = [json.loads(line)["subject"] for line in capsys.readouterr().out.splitlines()]
    assert subjects == ["raft", "raft", "empty", "failover", "raft"]


def test_the_help_lists_each_command_once():
    modules = [import_module(f"kubeproof.conformance.cli.{each.name}") for each in iter_modules(package.__path__)]
    names = [module.name for module in walk_packages(folders.__path__, f"{folders.__name__}.")]
    modules += [import_module(name) for name in names if name.endswith(".cli")]
    defined = {each for module in modules for each in vars(module).values() if isinstance(each, click.Command)} - {cli}
    nested = {each for group in defined for each in getattr(group, "commands", {}).values()}
    assert sorted(name for names in GROUPS.values() for name in names) == sorted(each.name for each in defined - nested)
    assert all(command.name == name for name, command in cli.commands.items())


@pytest.mark.parametrize("command", [[], ["explore"], ["record", "etcd"]])
def test_help_is_also_a_command(command):
    done = commands.run(["help", *command])
    assert (done.returncode, done.stdout) == (0, commands.run([*command, "--help"]).stdout)


def test_one_recording_is_counted_in_the_singular():
    results = [Result("traces", "check", Verdict.HOLDS, details=CheckDetails(recordings=count)) for count in (1, 2)]
    assert [[*list_amounts(result, has_statistics=False)] for result in results] == [["1 recording"], ["2 recordings"]]


def test_the_only_trace_of_a_repository_is_named(tmp_path):
    facts = '{"node":"a","fact":"start","voters":["a"]}', '{"node":"a","fact":"vote","term":1,"vote":"a"}'
    (tmp_path / "votes.ndjson").write_text("\n".join(facts))
    (tmp_path / "kubeproof.toml").write_text('check = ["votes.ndjson"]')
    assert commands.run(["verify"], tmp_path).stdout.startswith("HOLDS  votes.ndjson: ")
