"""Formats the result of `kubeproof explore` for the terminal.

A search is exhaustive only within its bounds, so `holds` alone would say too much. Besides the verdict and a counterexample,
the text names the bounds that pruned transitions, the properties that were not checked, and the hazards: harmful situations
that the system allows, each with the steps that reach it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from msgspec import UNSET

from kubeproof.conformance.commands.explore.advice import AFTER_LIMIT, choose_next_step
from kubeproof.conformance.commands.explore.failover_bounds import (
    advise_on_limit,
    format_bounds,
    format_untried,
    is_failover,
    name_faults,
    read_settings,
    tabulate_bounds,
)
from kubeproof.conformance.commands.explore.failover_claims import GUARANTEES, state_guarantees
from kubeproof.conformance.commands.explore.hazards import (
    list_forbidden_hazards,
    list_reachable_hazards,
    stops_cluster,
    summarize_hazards,
)
from kubeproof.conformance.commands.explore.searches import format_notes, format_searches, list_rows
from kubeproof.conformance.commands.explore.sizes import format_sizes
from kubeproof.conformance.commands.requirements import decide_expectation
from kubeproof.conformance.report.hazards import explain_hazard, tabulate_hazards
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import abridge, detail, indent, keep_first
from kubeproof.conformance.report.opening import AFTER_RANDOM_WALKS, point_to_help
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.results import explain_guard, format_heading, format_unchecked, make_printable
from kubeproof.conformance.report.sentences import split_first_sentence
from kubeproof.conformance.report.steps import merge_repeated_steps
from kubeproof.conformance.run.details.evidence import Evidence, FailedGuard
from kubeproof.conformance.run.details.exploration import (
    ExplorationDetails,
    ExploredHazard,
    RefinementCounts,
    SearchBound,
)
from kubeproof.conformance.run.details.manifests import Place
from kubeproof.conformance.run.gaps import GapKind, name_reached_limits
from kubeproof.conformance.run.properties import list_checked, list_violated
from kubeproof.conformance.run.verdict import Result, Verdict, format_step_count
from kubeproof.conformance.scenarios.findings import NOT_REFINED, NOT_WITNESSED
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture


CLAIMS_SHOWN = 3
REFINES = "Each step of the model is allowed by the formal specification `{}`."
AS_USUAL = frozenset({"resumed", "local_step_seconds", "expected", "expected_property", "as_expected"})
"""These details matter only to programs, if the verdict is the expected one."""


class ExplorationPresenter(Presenter[ExplorationDetails]):
    """The search of one scenario or model."""

    template = "commands/explore/section.html"
    hidden_figures = ("prevention",)

    @property
    def ci_verdict(self) -> Verdict:
        misses_violation = self.details.expected is Verdict.VIOLATED and self.details.as_expected is False
        if misses_violation and self.result.verdict is Verdict.HOLDS:
            return decide_expectation(self.result, is_met=False)
        return self.result.verdict

    @property
    def hazards(self) -> Sequence[ExploredHazard]:
        return list_reachable_hazards(self.result)

    @property
    def has_only_forbidden_hazards(self) -> bool:
        return bool(list_forbidden_hazards(self.result))

    @property
    def counterexample(self) -> str | None:
        return self.details.counterexample or None

    @property
    def replay(self) -> str | None:
        return self.details.replay or None

    @property
    def heading(self) -> Heading:
        if self.result.verdict is Verdict.HOLDS and not self.has_passed:
            return Heading.MISSED
        return super().heading

    def list_work(self, *, has_statistics: bool) -> Iterator[str]:
        if self.details.settings:
            settings = read_settings(self.details.settings)
            workloads = [*dict.fromkeys(search.workload for search in self.details.searches or ())]
            if len(workloads) > 2:
                yield f"{len(workloads)} workloads"
            elif workload := " and ".join(workloads) or settings.get("workload"):
                yield f"workload {workload}"
            yield name_faults(settings)
        yield from super().list_work(has_statistics=has_statistics)

    def state_claim(self) -> str:
        if is_failover(self.details):
            return state_guarantees([*list_checked(self.result)], self.details.observable or ())
        scope = " within the bounds below" if any(format_sizes(self.details)) else " in any state of this model"
        return f"no checked property is violated{scope}"

    def advise(self) -> str:
        if self.heading is Heading.MISSED:
            return "next: raise the bounds if the violation needs more; if it is fixed, write `expected: holds` in the scenario"
        return super().advise()

    def advise_on_size(self) -> str:
        is_stopped = self.result.verdict is Verdict.UNKNOWN and any(gap.kind is GapKind.LIMIT for gap in self.result.gaps)
        return advise_on_limit(self.details, name_reached_limits(self.result.gaps)) if is_stopped else ""

    def advise_on_gaps(self) -> str:
        if advice := self.advise_on_size():
            return advice
        if self.details.control_plane and not self.details.searches:
            return "next: give the manifests of a Deployment, StatefulSet, DaemonSet, Job or CronJob that can be searched"
        if self.details.walked:
            return AFTER_RANDOM_WALKS
        is_stopped = not self.details.complete and any(gap.kind is GapKind.LIMIT for gap in self.result.gaps)
        return AFTER_LIMIT if is_stopped and self.details.sizes is not UNSET else ""

    def advise_on_violation(self) -> str:
        if self.details.prevention:
            return f"prevented by: {self.details.prevention}"
        if self.details.scenario:
            return f"next: {choose_next_step(self.result, self.details.scenario)}"
        if self.details.as_expected:
            return f"next: nothing to fix, as this scenario demonstrates the violation; {point_to_help(self.result)}"
        if self.details.searches and all(search.property != self.result.property for search in self.details.searches):
            return "next: correct that in your files, and explore them again"
        if self.details.searches and self.result.property not in GUARANTEES:
            return "next: change your manifests so that these steps cannot happen; if they are acceptable, relax your invariant"
        if self.details.searches:
            return "next: change your manifests or your cluster so that these steps cannot happen, and search again"
        return "next: change the system or its settings so that these steps cannot happen, and explore it again"

    def format_evidence(self) -> Iterator[str]:
        details = self.details
        if details.steps and details.scenario and not details.scenario.has_sentences:
            yield "the steps, each as `component: event -> its new state`:"
        yield from merge_repeated_steps(super().format_evidence())
        if not details.scenario:
            return
        claims = details.scenario.claims
        # A loop has its own line, and the message about a specification's goal says how the run ends.
        if details.needs_all_steps and not details.loop and self.result.property in claims:
            yield "then the system is stuck: it does not get to what the property requires"
        if self.result.property == NOT_WITNESSED:
            yield from (f"not true: {id_}: {claims[id_]}" for id_ in list_violated(self.result) if id_ in claims)
        if details.scenario.description:
            yield f"scenario: {details.scenario.description}"

    def format_text(self) -> list[str]:
        lines = [*self.format_findings(), *_format_coverage(self.result, self.details)]
        return [*format_heading(self, summarize_hazards(self.result)), *indent(lines)]

    def locate(self, place: Place | None = None) -> tuple[str, int]:
        path, line = super().locate(place)
        if (path, line) == (self.counterexample, 1) and self.details.at:
            return path, self.details.at.line
        return path, line

    def state_opening(self) -> str:
        if self.heading is Heading.HAZARD:
            count = format_count(len(self.hazards), "hazard")
            if stops_cluster(self.result):
                return f"Lost control-plane nodes stop the cluster, and in all {count} can happen"
            return f"No checked property is violated, but {count} can happen"
        # The message of a counterexample first states the property, which alone would read as if it held.
        statement, outcome = split_first_sentence(self.result.message)
        if self.result.verdict is Verdict.VIOLATED and outcome and self.result.property != NOT_REFINED:
            return f"{'This hazard can happen' if self.has_only_forbidden_hazards else 'This property is violated'}: {statement}"
        return super().state_opening()

    def list_explanations(self) -> Sequence[str]:
        return () if self.heading is Heading.HAZARD else (summarize_hazards(self.result),)

    def list_bounds(self) -> list[tuple[str, str, str]]:
        """Return what each bound of a failover limits, its value, and how to change it."""
        return [*tabulate_bounds(self.details)]

    def list_searches(self) -> list[tuple[str, ...]]:
        """Return the heads and the rows of the table of searches, if there is one."""
        return list_rows(self.details)

    def list_limits(self) -> list[str]:
        """Return what was searched, and what was not, apart from the table of bounds."""
        plane = [f"control plane: {self.details.control_plane}"] if self.details.control_plane else []
        return [*plane, *format_notes(self.details), *format_untried(self.details), *format_sizes(self.details)]

    def select_figures(self) -> dict[str, object]:
        figures = super().select_figures()
        if self.details.as_expected:
            return {name: value for name, value in figures.items() if name not in AS_USUAL}
        return figures

    def draw_hazards(self) -> Iterator[tuple[ExploredHazard, Picture, list[Evidence]]]:
        """Yield each reachable hazard with its picture and its steps."""
        from kubeproof.conformance.report.pictures import Picture, cite_steps, draw_run

        for hazard in self.hazards:
            steps = cite_steps(hazard.steps or ())
            picture = draw_run(hazard.run, steps, is_fresh=True) if hazard.run else Picture()
            yield hazard, picture, steps

    def scale_levels(self) -> list[tuple[int, float]]:
        """Return the number of new states in each level of the search, also as a percentage of the largest level."""
        counts = self.details.levels or []
        most = max(counts, default=0) or 1
        return [(count, 100 * count / most) for count in counts]


def _format_coverage(result: Result, details: ExplorationDetails) -> list[str]:
    """Return what the search has covered and reached, and what it has not."""
    lines = format_searches(details)
    for spec, counts in (details.refines or {}).items():
        refinement = [_format_refinement(spec, counts), *indent([*_explain_guards(spec, counts)], "  ")]
        lines += refinement if counts.refused else detail(refinement, "refinement check")
    lines += format_unchecked(result)
    is_scenario = ".py" not in result.subject  # A custom model expects no verdict.
    if result.verdict is Verdict.VIOLATED and details.as_expected is False and is_scenario:
        lines.append(f"the scenario expects {_name_expectation(details)}, so this result is unexpected")
    bounds = _format_bounds(details.bounds or {})
    if not details.counterexample:
        lines += _format_reachable(list_reachable_hazards(result))
        lines += _format_claims(result, details)
        lines += format_bounds(details)
        lines += format_sizes(details)
        lines += detail(_format_unreached(details), "unreached hazard")
        lines += detail([f"assumed: {text}" for text in details.assumed or ()], "assumption")
        lines += detail([*bounds, *_format_statistics(details)])
    elif details.needs_all_steps and bounds:
        lines += ["the violation is shown within the bounds; a step beyond them might still lead to the goal", *bounds]
    return lines


def _name_expectation(details: ExplorationDetails) -> str:
    if details.expected is Verdict.VIOLATED:
        return f"a violation of {details.expected_property or 'a property'}"
    return "no violation" if details.expected is Verdict.HOLDS else f"the verdict {details.expected}"


def _format_claims(result: Result, details: ExplorationDetails) -> list[str]:
    """Return what the properties that hold say. Where hazards or a missed violation are the news, only -v prints them."""
    if result.verdict is not Verdict.HOLDS or not details.scenario:
        return []
    claims = details.scenario.claims | {spec: REFINES.format(spec) for spec in details.refines or ()}
    checked = details.properties or {}
    lines = [f"checked: {id_}: {sentence}" for id_, sentence in claims.items() if id_ in checked]
    lines += [f"checked: {id_}: This goal of the specification is reached." for id_ in checked if id_ not in claims]
    if list_reachable_hazards(result) or details.as_expected is False:
        return detail(lines, "checked property")
    return keep_first(lines, CLAIMS_SHOWN, "more checked property")


def _format_statistics(details: ExplorationDetails) -> Iterator[str]:
    # Only the author of a model knows the names of its events.
    if details.events and details.scenario and details.scenario.origin == "model":
        yield "how often each event was taken: " + ", ".join(f"{name} {count:,}" for name, count in details.events.items())
    if details.never:
        yield f"cases that no run within these bounds has reached: {', '.join(details.never)}"
    if details.collision_probability:
        yield f"probability that a state was missed: at most {details.collision_probability:.1e}"


def _format_reachable(hazards: Sequence[ExploredHazard]) -> list[str]:
    """Return the steps to each hazard. By default, a table says only what can happen and what prevents it."""
    lines = []
    rows = []
    for hazard in hazards:
        lines.append(f"hazard {hazard.id} can happen after {format_step_count(len(hazard.steps or ()))}: {hazard.sentence}")
        lines += indent(explain_hazard(hazard), "  ")
        rows.append((hazard.id, hazard.sentence))
        if hazard.prevention:
            rows.append(("", f"prevented by: {hazard.prevention}"))
    return abridge(lines, tabulate_hazards(rows), "step-by-step example", len(hazards))


def _format_unreached(details: ExplorationDetails) -> Iterator[str]:
    """Yield for each hazard that was not reached how much its absence means."""
    if not details.complete:
        absence = "not reached so far"
    elif is_failover(details):
        absence = "not reachable within these bounds"
    elif details.bounds:
        within = ", ".join(f"{make_printable(name)}={bound.value}" for name, bound in details.bounds.items())
        absence = f"not reachable within {within}"
    else:
        absence = "cannot happen"
    for hazard in details.observable or ():
        if hazard.steps is None:
            yield f"{absence}: {make_printable(hazard.id)}"


def _format_bounds(bounds: Mapping[str, SearchBound]) -> list[str]:
    """Say how many transitions each bound has pruned, and how to explore them."""
    if not bounds:
        return []
    counts = ", ".join(f"{bound.dropped:,} beyond the bound {name}={bound.value}" for name, bound in bounds.items())
    ways = []
    if sizes := [f"{name}={bound.value + 1}" for name, bound in bounds.items() if bound.is_size]:
        ways.append(f"use --set {' '.join(sizes)}")
    if others := [name for name, bound in bounds.items() if not bound.is_size]:
        ways.append(f"raise {', '.join(others)} in the model")
    return [make_printable(f"steps left out by the search: {counts}; to explore more, {', or '.join(ways)}")]


def _format_refinement(spec: str, counts: RefinementCounts) -> str:
    without = f", without assuming {', '.join(counts.without)}" if counts.without else ""
    line = f"compared with the specification {spec}{without}: {counts.local_steps:,} distinct steps, {counts.refused:,} rejected"
    if counts.refused_by:
        return f"{line}: {', '.join(f'{count:,} by {reason}' for reason, count in counts.refused_by.items())}"
    unused = [name for name, count in counts.actions.items() if not count]
    return f"{line}; its actions that no step takes: {', '.join(unused) or 'none'}"


def _explain_guards(spec: str, counts: RefinementCounts) -> Iterator[str]:
    """Yield what each guard requires that has rejected a step, if the specification ships."""
    for reason in counts.refused_by:
        action, _, guard = reason.partition(".")
        if sentence := explain_guard(FailedGuard(spec=spec, action=action, guard=guard)):
            yield f"{reason} requires: {sentence}"
