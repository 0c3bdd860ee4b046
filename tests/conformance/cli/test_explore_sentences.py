"""The text of `kubeproof explore` says what was checked, how far, and what to do."""

import inspect
import re
from pathlib import Path

import pytest

from kubeproof.conformance.catalogue import MODELS, load_model_factory
from kubeproof.conformance.commands.explore.sizes import AMOUNTS
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.coverage import describe_scenario
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.scenario import find_shipped, load, read_comment
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models.guards import get_guard_sentence
from tests.timing import expire_after


def tell(name: str, *settings: str, limits: Limits | None = None, is_verbose: bool = False) -> list[str]:
    result = explore(name, settings, limits or Limits())
    return [
        re.sub(r"^ *(why:|scope:)? *", "", line)
        for line in format_plain_text([present(result)], is_verbose=is_verbose).splitlines()
    ]


@pytest.mark.parametrize("system", sorted(MODELS.keys() - {"failover"}))
def test_each_size_has_words(system: str) -> None:
    parameters = inspect.signature(load_model_factory(system)).parameters
    sizes = {name for name, parameter in parameters.items() if type(parameter.default) is int}
    assert sizes <= AMOUNTS.get(system, {}).keys()


def test_a_search_that_holds_says_what_and_how_far() -> None:
    lines = tell("raft-read-alone")
    assert "No two members are leader in the same term [election_safety]" in lines
    assert "bounds (--set changes them): 1 member, 2 terms, 1 proposal, 1 crash, 4 messages in flight and 1 read" in lines
    assert any(line.startswith("faults not tried: lost messages (drops), ") for line in lines)
    assert any(line.startswith("A single member serves a read") for line in tell("raft-read-alone", is_verbose=True))


def test_a_changed_scenario_is_not_described_as_the_shipped_one() -> None:
    lines = tell("register", "servers=2")
    assert read_comment(find_shipped("register")).removesuffix(".") not in lines
    assert any(line.startswith("fix:  the scenario holds with its own settings") for line in lines)


def test_a_documented_bug_names_the_settings_without_it() -> None:
    lines = tell("backup-without-bump", is_verbose=True)
    assert any(line.startswith("2. an administrator takes a backup (") for line in lines)
    [advice] = [line for line in lines if line.startswith("fix:")]
    settings = advice.partition("--set ")[2].removesuffix(" it holds").split()
    assert load("backup-without-bump", settings).size == load("backup-without-bump").control().size


def test_a_forbidden_hazard_is_not_claimed_to_happen() -> None:
    scenario = load("coordinated-election-fixed")
    claims = describe_scenario(scenario, scenario.model()).claims
    assert [id_ for id_, claim in claims.items() if claim.startswith("This hazard is not reached: ")] == scenario.forbid


def test_a_guard_that_rejects_steps_is_explained() -> None:
    result = explore("raft-vote-granted-twice", (), Limits(), How(refines=("raft",)))
    sentence = get_guard_sentence("raft", "grant_vote", "voted_for_no_other")
    assert f"grant_vote.voted_for_no_other requires: {sentence.removesuffix('.')}" in format_plain_text([present(result)])


def test_another_number_of_states_is_not_blamed_on_steps(tmp_path: Path) -> None:
    path = tmp_path / "own.yaml"
    path.write_text("system: register\ndistinct: [{size: {}, states: 1}]\n")
    assert any("update the number of states under `distinct`" in line for line in tell(str(path)))


def test_what_no_state_reaches_is_explained() -> None:
    lines = tell("monitored-etcd-store", "steps=30", "seeds=1")
    assert any(line.startswith('no run confirms "At least one run reaches this: ') for line in lines)
    assert any(line.startswith("fix:  raise the bounds") for line in lines)


def test_a_stopped_search_names_its_bounds() -> None:
    lines = tell("two-phase-commit", "managers=5", limits=expire_after(checks=2))
    assert any("use smaller bounds" in line for line in lines)
    assert "bounds (--set changes them): 5 resource managers" in lines


def test_a_step_of_a_script_names_the_rule_that_it_breaks() -> None:
    step = Step("call", "the cloud acts", {}, violated=frozenset({"routes_stay"}), violation="expected a route, got none")
    assert step.sentence == "the cloud acts; this breaks routes_stay: expected a route, got none"


def test_a_goal_that_is_never_reached_is_told_as_such() -> None:
    assert "the system is stuck after the run below: it does not get to what the property requires" in tell("node-eviction-rate")


@pytest.mark.parametrize(
    "name",
    ["election-failed-update-forgets-lease", "lease-granted-not-found", "store-unknown-sort-target", "watch-event-duplicated"],
)
def test_steps_are_sentences(name: str) -> None:
    steps = present(explore(name, (), Limits())).diagnose().problems[0].all_steps
    assert steps
    assert not [step for step in steps if "->" in step or "$" in step]
