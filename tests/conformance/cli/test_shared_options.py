"""An option means the same in every command that has it."""

import json
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.command import is_common
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.operator.cli import add_campaign_options
from kubeproof.conformance.commands.operator.job import configure_campaign
from kubeproof.conformance.commands.operator.options import CampaignOptions
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.workers.processes import Processes
from tools.manual.commands import list_commands

ROOT = Path(__file__).parents[3]
TRACE = ROOT / "traces" / "bad-vote-not-stored.ndjson"
COMMANDS = dict(list_commands(cli))
COMMON = {"--json", "--junit", "--sarif", "--report", "-v", "--time-limit", "--memory-limit", "--jobs"}
DESCRIBES = COMMON - {"--json"}, "It describes something, and has no verdict."
WRITES = COMMON, "It writes files, and has no verdict."
LACKING = {
    **dict.fromkeys(("doctor", "help", "show", "spec"), DESCRIBES),
    **dict.fromkeys(("adapters", "envtest", "export", "init", "recorder"), WRITES),
    **dict.fromkeys(("record etcd", "record kubernetes", "record kubernetes-answers"), WRITES),
    "serve": (COMMON, "Its output and exit code are those of its COMMAND. `check` takes the Run of --out."),
    "conform apiserver": ({"--jobs"}, "Each fault hits all servers, so faults take turns."),
    "conform store": ({"--jobs"}, "The checks share the revision and the compactions of one store."),
    "interaction": ({"--jobs"}, "Each directive depends on the one before."),
    "replay": ({"--jobs"}, "Each event depends on the one before."),
    "schedule": ({"--jobs"}, "Each pod's node depends on those before."),
}
"""The common options that a command lacks, with the reason."""


def list_flags(name):
    return {flag for parameter in COMMANDS[name].params for flag in parameter.opts}


def parse(name, words):
    return COMMANDS[name].make_context(name, words.split()).params


@pytest.mark.parametrize("name", COMMANDS)
def test_a_command_has_the_common_options_or_a_reason(name):
    declared = {flag for option in COMMANDS[name].params if is_common(option) for flag in option.opts}
    lacking, _reason = LACKING.get(name, (set(), ""))
    assert COMMON - declared == lacking


@pytest.mark.parametrize("name", COMMANDS)
def test_the_help_leads_to_the_manual(name):
    command = COMMANDS[name]
    text = CliRunner().invoke(cli, [*name.split(), "--help"]).stdout
    assert f"kubeproof help {command.manual}" in text
    assert (ROOT / "docs" / command.manual).is_file()


def test_no_duration_is_a_plain_number():
    for command in COMMANDS.values():
        assert not [option for option in command.params if isinstance(option.type, click.types.FloatParamType)]


@pytest.mark.parametrize(
    ("name", "one", "other"),
    [
        ("serve", "--faults pause,crash", "--faults pause --faults=crash"),
        ("conform apiserver", "--duration 90", "--duration 1m30s"),
        ("conform store", "--endpoint a --duration 0", "--endpoint a --duration 0s"),
        ("record kubernetes", "--out a --duration 600", "--out a --duration 10m"),
        ("bugs", "--time-limit 1e-3 --memory-limit 2048", "--time-limit 1ms --memory-limit 2Gi"),
        ("bugs", "--memory-limit 512MB", "--memory-limit 0.5g"),
    ],
)
def test_spellings_mean_the_same(name, one, other):
    assert parse(name, one) == parse(name, other)


@pytest.mark.parametrize("flag", ["--time-limit", "--memory-limit"])
@pytest.mark.parametrize("value", ["", "nan", "-1", "3 days", "Gi", "1Ki"])
def test_a_wrong_limit_is_rejected(flag, value):
    with pytest.raises(click.BadParameter, match="such as"):
        COMMANDS["bugs"].make_context("bugs", [flag, value])


@pytest.mark.parametrize(
    ("name", "words", "flag"),
    [
        ("explore", "--seed 1 --seed=2", "--seed"),
        ("explore", "--jobs 1 --jobs 2", "--jobs"),
        ("verify", "--base a --base b", "--base"),
        ("conform store", "--endpoint a --compact --no-compact", "--compact/--no-compact"),
        ("explore", "--seed 1 --seed 1 -v -v --forbid a --forbid b", None),
        ("operator", "a --jobs 1 -- manager --jobs 2", None),
    ],
)
def test_a_replaced_value_is_reported(capsys, name, words, flag):
    parse(name, words)
    assert capsys.readouterr().err == (f"Warning: {flag} is given twice, and only its last value counts\n" if flag else "")


@pytest.mark.parametrize(
    ("name", "words", "flag"),
    [
        ("manifests", "a -na --namespace b", "--namespace"),
        ("check", "a --spec one.py --spec other.py", "--spec"),
        ("prove", "--property one --property other", "--property"),
        ("explore", "--group quick --group full", "--group"),
    ],
)
def test_a_second_name_is_refused(name, words, flag):
    with pytest.raises(click.UsageError, match=f"{flag} is given twice: expected one value"):
        parse(name, words)


@pytest.mark.parametrize(
    "words",
    [
        "explore failover --set fault=pause fault=crash",
        "explore failover --all --set fault=pause --faults crash",
        "explore failover --set release=1.34 --release 1.35",
        "compare raft-crash --node etcd-raft --set terms=1 --set terms=2",
        "simulate raft --set pre_vote --set pre_vote=false",
    ],
)
def test_a_setting_has_one_value(words):
    with pytest.raises(InvalidInput, match="is given twice"):
        cli.main(words.split(), standalone_mode=False)


@pytest.mark.parametrize(
    ("words", "field"),
    [
        (["doctor"], "part"),
        (["show", str(TRACE)], "line"),
        (["spec", "raft"], "actions"),
        (["prove", "--list"], "spec"),
        (["prove", "--list", "raft"], "property"),
        (["conform", "scheduler", "--list"], "plan"),
    ],
)
def test_descriptions_and_lists_are_json_too(words, field):
    lines = CliRunner().invoke(cli, [*words, "--json"], catch_exceptions=False).stdout.splitlines()
    assert lines
    assert all(json.loads(line)[field] for line in lines)


@pytest.mark.parametrize(("words", "faults"), [([], 1), (["--pairs"], 2)])
def test_pairs_stands_for_two_faults(words, faults):
    @click.command()
    @add_campaign_options
    def command(pairs, execution, **_):
        return configure_campaign(CampaignOptions(pairs=pairs), execution).faults

    assert command.main(words, standalone_mode=False) == faults


@pytest.mark.parametrize(
    "words", ["simulate raft --seeds 4", "bugs api-stale-list api-idle-watch api-lost-update api-quota-leak"]
)
def test_jobs_is_the_number_of_processes(monkeypatch, words):
    def start(_self, count):
        raise SystemExit(count)

    monkeypatch.setattr(Processes, "__init__", start)
    with pytest.raises(SystemExit, match="3"):
        cli.main([*words.split(), "--jobs", "3"], standalone_mode=False)


@pytest.mark.parametrize("limit", ["--time-limit=0s", "--memory-limit=1Mi"])
def test_even_a_formula_obeys_the_limits(limit):
    assert cli.main(["failover", "--lease=15s", limit], standalone_mode=False) == 2
