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


def tell(verdict: str, name: str, *settings: str, limits: Limits | None = None, is_verbose: bool = False) -> str:
    result = explore(name, settings, limits or Limits())
    assert result.verdict == verdict
    return format_plain_text([present(result)], is_verbose=is_verbose)


@pytest.mark.parametrize("system", sorted(MODELS.keys() - {"failover"}))
def test_each_size_has_words(system: str) -> None:
    parameters = inspect.signature(load_model_factory(system)).parameters
    sizes = {name for name, parameter in parameters.items() if type(parameter.default) is int}
    assert sizes <= AMOUNTS.get(system, {}).keys()


def test_a_search_that_holds_says_what_and_how_far(screen) -> None:
    text = tell("holds", "raft-read-alone")
    for fact in r"\[election_safety\]", "1 member, 2 terms, 1 proposal, 1 crash, 4 messages .* 1 read", r"not tried.*\(drops\)":
        screen(text, match=fact)
    screen(tell("holds", "raft-read-alone", is_verbose=True), match="A single member")


def test_a_changed_scenario_is_not_described_as_the_shipped_one(screen) -> None:
    text = tell("violated", "register", "servers=2")
    assert read_comment(find_shipped("register")).removesuffix(".") not in text
    screen(text, match="fix:")


def test_a_documented_bug_names_the_settings_without_it(screen) -> None:
    text = tell("violated", "backup-without-bump", is_verbose=True)
    screen(text, match=r" 2\. .*backup")
    [advice] = re.findall("fix:.*", text)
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


def test_another_number_of_states_is_not_blamed_on_steps(screen, tmp_path: Path) -> None:
    path = tmp_path / "own.yaml"
    path.write_text("system: register\ndistinct: [{size: {}, states: 1}]\n")
    screen(tell("violated", str(path)), match="fix:.*`distinct`")


def test_what_no_state_reaches_is_explained(screen) -> None:
    screen(tell("violated", "monitored-etcd-store", "steps=30", "seeds=1"), match="why:|fix:")


def test_a_stopped_search_names_its_bounds(screen) -> None:
    text = tell("unknown", "two-phase-commit", "managers=5", limits=expire_after(checks=2))
    assert "5 resource managers" in text
    screen(text, match="bounds")


def test_a_step_of_a_script_names_the_rule_that_it_breaks(screen) -> None:
    step = Step("call", "the cloud acts", {}, violated=frozenset({"routes_stay"}), violation="expected a route, got none")
    screen(step.sentence, match="routes_stay")


def test_a_goal_that_is_never_reached_is_told_as_such(screen) -> None:
    screen(tell("violated", "node-eviction-rate"), match="stuck")


@pytest.mark.parametrize(
    "name",
    ["election-failed-update-forgets-lease", "lease-granted-not-found", "store-unknown-sort-target", "watch-event-duplicated"],
)
def test_steps_are_sentences(name: str) -> None:
    steps = present(explore(name, (), Limits())).diagnose().problems[0].all_steps
    assert steps
    assert not [step for step in steps if "->" in step or "$" in step]
