"""`kubeproof verify --shipped` prints a line for each group, and then what does not hold."""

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
from kubeproof.conformance.run.decision import Account, decide, report_gap
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.verdict import Result, Verdict
from tests import commands
from tests.timing import expire_after

PROVEN = decide(Account(["one_leader"])).make_result("raft", "proof")
EMPTY = decide(Account()).make_result("empty", "exploration")
WRONG = Result("failover", "exploration", Verdict.VIOLATED, "bound_once", "A pod is bound twice.")
RESULTS = [("proofs", [PROVEN, PROVEN]), ("explorations", [EMPTY, WRONG, PROVEN])]


def test_failures_follow_the_groups(capsys):
    assert print_groups(RESULTS, Report(as_json=False)) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[0].startswith("HOLDS     proofs  (2 of 2 hold, ")
    assert lines[1].startswith("VIOLATED  explorations  (1 of 3 hold, 1 unknown, 1 violated, ")
    assert [line.split()[:2] for line in lines[-5:-1:2]] == [["UNKNOWN", "empty"], ["VIOLATED", "failover"]]
    assert lines[-1] == "3 of 5 checks passed, 1 unknown, 1 violated"


def test_a_part_that_checked_nothing_is_no_pass(capsys):
    assert print_groups([("explorations", [PROVEN, EMPTY])], Report(as_json=False)) == 2
    assert capsys.readouterr().out.startswith("UNKNOWN   explorations")


def test_a_search_that_a_limit_has_stopped_is_only_counted(capsys):
    stopped = explore_smallest("register", expire_after(checks=0))
    assert print_groups([("explorations", [stopped])], Report(as_json=False, time_limit=9)) == 2
    printed = capsys.readouterr().out
    assert "register" not in printed
    assert "1 stopped check" in printed


def test_the_parts_that_a_limit_has_stopped_are_only_counted(capsys):
    stopped = report_gap("raft", "proof", Gap(GapKind.LIMIT, "time limit of 0 s reached"))
    assert print_groups([("proofs", [stopped, stopped, EMPTY])], Report(as_json=False, time_limit=9)) == 2
    group, _, failures = capsys.readouterr().out.split("\n\n")
    shown, _, *ending = failures.splitlines()
    assert group.startswith("UNKNOWN   proofs  (0 of 3 hold, 3 unknown, ")
    assert shown.startswith("UNKNOWN   empty")
    assert ending == [
        "0 of 3 checks passed, 3 unknown",
        "next: the check is incomplete; run it again with a higher --time-limit",
        "-v also prints: 2 stopped checks",
    ]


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
