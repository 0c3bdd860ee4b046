"""An option means the same in every command that has it."""

import json
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.cli.operator import add_campaign_options

TRACE = Path(__file__).parents[3] / "traces" / "bad-vote-not-stored.ndjson"


def list_flags(name):
    return {flag for parameter in cli.commands[name].params for flag in parameter.opts}


def test_report_takes_the_options_of_check(tmp_path):
    assert list_flags("report") == list_flags("check") | {"--out"}
    page = tmp_path / "page.html"
    done = CliRunner().invoke(cli, ["report", str(TRACE), "--json", "--rules", "raft", "--out", str(page)])
    assert done.exit_code == 1
    assert json.loads(done.stdout)["property"] in page.read_text()


@pytest.mark.parametrize("name", ["explore", "compare"])
def test_jobs_stands_for_threads(name):
    context = cli.commands[name].make_context(name, ["--jobs", "3"], resilient_parsing=True)
    assert context.params["threads"] == 3


@pytest.mark.parametrize(("words", "faults"), [([], 1), (["--pairs"], 2), (["--faults", "2"], 2)])
def test_pairs_stands_for_two_faults(words, faults):
    @click.command()
    @add_campaign_options
    def command(options, **_):
        return options.faults

    assert command.main(words, standalone_mode=False) == faults
