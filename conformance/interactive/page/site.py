"""What the interactive page can request: the first screen, a state, a search from it, and its path as a Run.

The site keeps no position. Each request has a whole `Place`, which the browser holds in its address, so reloading, several tabs
and the back button need nothing here. A place can only choose among scenarios and settings that the site lists: it names no file.
"""

import inspect
from annotationlib import Format
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import lru_cache
from io import BytesIO
from typing import NamedTuple

from msgspec import Struct, convert, structs

from kubeproof.conformance.interactive import documented
from kubeproof.conformance.interactive.conditions import CONDITION
from kubeproof.conformance.interactive.screen import DocumentedHazard, PastStep, Progress, Screen
from kubeproof.conformance.interactive.stepper import Position, Stepper
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.run.settings.names import explain_unknown_key, explain_unknown_value
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.run.text.renaming import Renaming
from kubeproof.conformance.scenarios.scenario import Scenario, load, validate_scenario
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import Given

FAILOVER = "failover"
ANSWERED = (FAILOVER, "coordinated-election", "operator-lease")
AnswerHazard = Callable[[Scenario, str], list[str]]
STEPPERS_KEPT = 8
OF_SEARCH = ("symmetry", "every_order", "prefers_informers")
"""Options that choose how the explorer searches a failover, and not what the cluster is."""
OF_SHIPPED_WORKLOADS = ("workload", "when_scaled")
"""Options that a workload from the user's files does not have."""


class Place(NamedTuple):
    """A state that the page shows: the one after `at` steps of a `path`, or after all of them.

    The scenario is that of a documented `hazard`, or else that of the command line. `settings` change it, as `--set` does.
    """

    hazard: str | None = None
    settings: tuple[str, ...] = ()
    path: str = ""
    at: int | None = None


class Setting(Struct, frozen=True):
    """A size, or an option with its `choices`, each of which may have a sentence. If it `is_mixed`, commas join several."""

    name: str
    value: int | str
    choices: dict[str, str] = {}
    is_mixed: bool = False


class Start(Struct, frozen=True):
    """The first screen. `given` describes the workload if it is from the user's files."""

    title: str
    system: str
    given: str
    settings: list[Setting]
    meanings: Mapping[str, str]
    hazards: list[DocumentedHazard]


class Shown(Struct, frozen=True):
    """The screen of a place. `steps` has its whole path, including the steps that lie ahead after going back."""

    title: str
    screen: Screen
    steps: list[PastStep]
    settings: list[Setting]
    condition_example: str
    has_answers: bool = False


class Outcome(Struct, frozen=True):
    """The end of a search: the `outcome` of a `SearchResult`, or `invalid`. It has the path to the goal if there is one."""

    outcome: str
    message: str
    path: str | None = None


class Site:
    """Responds to the page of one scenario. Like the models, it must be used by one thread at a time.

    `meanings` explains the settings that the manual describes. `answer_hazard` searches a whole scenario. `budgets` names the
    PodDisruptionBudgets that the workload has in the user's files.
    """

    def __init__(
        self,
        stepper: Stepper,
        meanings: Mapping[str, str] = {},
        answer_hazard: AnswerHazard | None = None,
        budgets: Sequence[str] = (),
    ) -> None:
        self._budgets = budgets
        self._answer_hazard = answer_hazard if stepper.scenario.system in ANSWERED else None
        self._meanings = meanings
        self._stepper = stepper
        self._hazards = {hazard.id: hazard for hazard in documented.list_hazards() if stepper.scenario.system == FAILOVER}
        self._get_stepper = lru_cache(STEPPERS_KEPT)(self._make_stepper)

    @property
    def has_hazards(self) -> bool:
        """Whether the first screen has documented hazards to offer."""
        return bool(self._hazards)

    def describe_start(self, place: Place) -> Start:
        """Return the first screen, with the settings of a place filled in."""
        scenario = self._get_stepper(place.hazard, place.settings).scenario
        settings = list_settings(scenario)
        hazards = [*self._hazards.values()]
        given = _describe_given(scenario)
        if given and self._budgets:
            given += _describe_budgets(scenario, self._budgets)
        return Start(_name_scenario(scenario), scenario.system, given, settings, self._meanings, hazards)

    def show(self, place: Place) -> Shown:
        """Return the state of a place, with its path and its next steps."""
        stepper = self._get_stepper(place.hazard, place.settings)
        screen = self._open(place).make_screen()
        steps = screen.path if place.at is None else stepper.open(place.path).steps
        screen, steps = Renaming(stepper.names).rename((screen, steps))
        settings = list_settings(stepper.scenario)
        has_answers = self._answer_hazard is not None
        return Shown(_name_scenario(stepper.scenario), screen, steps, settings, stepper.condition_example, has_answers)

    def answer(self, place: Place, goal: str) -> list[str]:
        """Return all causes of a hazard in the scenario of a place, its worst harm, and its fixes."""
        stepper = self._get_stepper(place.hazard, place.settings)
        if self._answer_hazard is None or goal not in stepper.goals.all:
            raise InvalidInput("goal", None, "expected a hazard of a failover")
        return self._answer_hazard(stepper.scenario, goal)

    def run_on(self, place: Place) -> str:
        """Return the path that continues from a place until nothing happens."""
        return self._open(place).run_on().address

    def search(
        self, place: Place, goal: str | None, condition: str | None, budgets: Mapping[str, int]
    ) -> Iterator[Progress | Outcome]:
        """Yield the progress of a search from a place, and finally its outcome. To cancel it, stop iterating."""
        for invented, own in self._get_stepper(place.hazard, place.settings).names.items():
            if own != invented and any(f"{quote}{own}{quote}" in (condition or "") for quote in "'\""):
                raise InvalidInput(CONDITION, None, f"only the picture has the name {own}: expected a condition without it")
        for report in self._open(place).search(goal, condition=condition, budgets=budgets):
            if isinstance(report, Progress):
                yield report
            elif report.position is None:
                yield Outcome(report.outcome, report.message)
            else:
                yield Outcome(report.outcome, report.message, report.position.address)

    def write_run(self, place: Place) -> bytes:
        """Return the path up to a place as a Run."""
        file = BytesIO()
        self._open(place).write(file)
        return file.getvalue()

    def _open(self, place: Place) -> Position:
        end = self._get_stepper(place.hazard, place.settings).open(place.path)
        if place.at is None:
            return end
        if place.at > end.depth:
            raise InvalidInput("at", None, f"expected at most {end.depth}, the length of the path, got {place.at}")
        return end.back(end.depth - place.at)

    def _make_stepper(self, hazard: str | None, settings: tuple[str, ...]) -> Stepper:
        if settings:
            unchanged = self._get_stepper(hazard, ())
            return Stepper(_change_settings(unchanged.scenario, settings), is_exact=True, names=unchanged.names)
        if hazard is None:
            return self._stepper
        if hazard not in self._hazards:
            raise InvalidInput("hazard", None, explain_unknown_value(hazard, self._hazards))
        return Stepper(load(self._hazards[hazard].scenario, self._hazards[hazard].settings))


def _name_scenario(scenario: Scenario) -> str:
    """Return what tells a scenario from others, whatever its sizes."""
    parts = [scenario.system]
    if given := _describe_given(scenario):
        parts.append(given)
    elif workload := scenario.options.get("workload"):
        parts.append(f"workload {workload}")
    if scenario.node:
        parts.append(f"node {scenario.node}")
    parts += [f"injected bug {bug}" for bug in scenario.bugs]
    if release := scenario.find_release():
        parts.append(f"Kubernetes {release}")
    return ", ".join(parts)


def _describe_given(scenario: Scenario) -> str:
    """Return the workload from the user's files with the size that the model has, or "" if it is a built-in one."""
    given = convert(scenario.given, Given)
    if not given.kind:
        return ""
    replicas = format_count(scenario.size["replicas"], "replica")
    return f"{given.kind} {given.name} with {replicas} on {format_count(scenario.size['nodes'], 'node')}"


def _describe_budgets(scenario: Scenario, budgets: Sequence[str]) -> str:
    """Return the clause that says whether the model has the budgets of the user's workload. Only an eviction reads one."""
    named = join_with_and([f"PodDisruptionBudget {name}" for name in budgets])
    if convert(scenario.given, Given).budget:
        return f", and {named}"
    return f". The model omits {named}, since it evicts no pod."


def _change_settings(scenario: Scenario, settings: tuple[str, ...]) -> Scenario:
    offered = [setting.name for setting in list_settings(scenario)]
    for setting in settings:
        key = setting.partition("=")[0]
        if key not in offered:
            raise InvalidInput("set", None, f"{key}: {explain_unknown_key(key, offered)}")
    changed = structs.replace(scenario, options=dict(scenario.options), distinct=[])  # Settings are applied in place.
    return validate_scenario("set", changed, settings)


def list_settings(scenario: Scenario) -> list[Setting]:
    """Return the settings that the page may change. Options with free text are not among them, as they could name a file."""
    maker = scenario.maker()
    choices = getattr(maker, "choices", {})
    sentences: Mapping[str, Mapping[str, str]] = {}
    if scenario.system == FAILOVER:
        sentences = {"workload": documented.WORKLOADS, "fault": documented.FAULTS}
    settings = []
    for name, parameter in inspect.signature(maker, annotation_format=Format.FORWARDREF).parameters.items():
        if scenario.system == FAILOVER and name in OF_SEARCH:
            continue
        value = {**scenario.size, **scenario.options}.get(name, parameter.default)
        if type(parameter.default) is int:
            settings.append(Setting(name, value))
        elif type(parameter.default) is bool:
            settings.append(Setting(name, str(value).lower(), {"true": "", "false": ""}))
        elif name in choices and not (scenario.given and name in OF_SHIPPED_WORKLOADS):
            described = {choice: sentences.get(name, {}).get(choice, "") for choice in choices[name] if choice}
            # The page changes these in the middle of a path, whose steps do not depend on them only in a failover.
            is_mixed = scenario.system == FAILOVER and name in getattr(maker, "may_be_mixed", ())
            if name in getattr(maker, "names_failures", ()):
                value = name_faults(str(value))
                described = {name_faults(choice): sentence for choice, sentence in described.items()}
            settings.append(Setting(name, value, described, is_mixed))
    return settings
