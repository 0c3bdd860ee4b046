"""Runs the search of the terminal for the page for stepping, so that both give the same answer for a hazard."""

import os
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.commands.explore.causes import Reached, describe_cause
from kubeproof.conformance.commands.explore.hazards import list_reachable_hazards
from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input, load_names
from kubeproof.conformance.commands.explore.searches import state_scope
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.screen import state_fix
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.hazard_impact.wording import state_causes

TIME_LIMIT_S = 60
"""The page takes no step meanwhile."""
HOW = How(keeps_result=True, explains=True, suggests=True)


class Origin(NamedTuple):
    """The arguments from which the `scenario` of a page was made."""

    scenario: Scenario
    name: str
    settings: Sequence[str]
    inputs: UserInputs

    @property
    def is_repeatable(self) -> bool:
        """Whether it has files that can be read again, unlike a pipe."""
        files = self.inputs.files
        return bool(files) and all(os.path.isfile(path) or os.path.isdir(path) for path in files)

    def read_own_names(self) -> tuple[dict[str, str], list[str]]:
        """Return the user's names of the nodes, the container and the image, and those of the budgets. Raises InvalidInput."""
        return load_names(self.name, self.settings, self.inputs, self.scenario) if self.is_repeatable else ({}, [])


def answer_hazard(origin: Origin | None, scenario: Scenario, id_: str) -> list[str]:
    """Return the lines about a hazard. Fixes are tried in the user's files, unless the page has changed its settings."""
    limits = Limits(TIME_LIMIT_S)
    if origin and origin.is_repeatable and scenario == origin.scenario:
        result = explore_input(origin.name, origin.settings, origin.inputs._replace(always=(), eventually=()), limits, HOW)
    else:
        result = explore_scenario(scenario.system, replace(scenario, forbid=[], invariants={}, distinct=[]), limits, HOW)
    lines = [*_state_answer(result, id_)] or ["The search has not reached it with these settings."]
    if isinstance(result.details, ExplorationDetails):
        lines += [f"Scope: {line}" for line in state_scope(result.details)]
    if result.verdict is not Verdict.HOLDS:
        lines.append(f"The search is incomplete: {result.message}")
    return lines


def _state_answer(result: Result, id_: str) -> Iterator[str]:
    hazard = next((each for each in list_reachable_hazards(result) if each.id == id_), None)
    if hazard is None:
        return
    problem = describe_cause([Reached(hazard, (), is_built_in=True)], Heading.HAZARD)
    if hazard.answer:
        yield f"When: {state_causes(hazard.answer.causes)}"
    yield from (f"Harm: {harm}" for harm in problem.harm)
    yield from (f"Fix: {state_fix(fix)}" for fix in problem.fixes)
