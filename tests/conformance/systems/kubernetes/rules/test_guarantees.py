"""Each guarantee has one id, and every command accepts its aliases."""

import json
from collections import Counter

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.rules.guarantees import ALIASES, find_ids
from tests.conformance.systems.kubernetes.logs.cluster_logs import story
from tools.manual.guarantees import find_checks

NAMES = [name for id_ in ALIASES for name in find_ids(id_)]


def test_no_name_stands_for_two_guarantees():
    assert [name for name, count in Counter(NAMES).items() if count > 1] == []


def test_some_command_prints_each_name():
    assert {*NAMES} - {check.name for check in find_checks()} == set()


@pytest.mark.parametrize("name", find_ids("capacity_is_kept"))
def test_check_accepts_each_name_and_prints_its_own(name, tmp_path):
    done = CliRunner().invoke(cli, ["check", str(story().save(tmp_path)), "--require", name, "--json"])
    result = json.loads(done.output.splitlines()[0])
    assert (result["verdict"], result["properties"]["bind_within_capacity"]) == ("holds", "holds")
    assert kubeproof.check(tmp_path).require(name)


def test_an_alias_of_an_unchecked_guarantee_is_no_pass(tmp_path):
    with pytest.raises(AssertionError, match="surge_is_kept is required, but was not checked"):
        kubeproof.check(story().save(tmp_path)).require("sizes_within_surge")


def test_a_scenario_forbids_and_expects_a_guarantee_by_any_name():
    scenario = load("failover")
    scenario.forbid, scenario.expected, scenario.property = ["capacity_is_kept"], Verdict.VIOLATED, "room_on_nodes"
    assert "overcommitted_node" in [each.id for each in scenario.model().always]
    assert scenario.expects(Verdict.VIOLATED, "overcommitted_node")
    assert not scenario.expects(Verdict.VIOLATED, "bound_once")


def test_a_proof_is_found_by_an_alias():
    [proved] = kubeproof.prove("control_plane", only="bind_once")
    assert (proved.holds, proved.subject) == (True, "control_plane bound_once")
