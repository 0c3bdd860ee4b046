"""Writes results as one self-contained HTML page, for `--report` and `kubeproof report`.

Styles, scripts and data are inlined, so the page works as a CI artifact and without a network. Each result becomes a section,
the failures first, with a diagram of its trace if it has one. Proofs are numerous and short, so they are listed by
specification at the end. This module prepares the data; the markup is in page.html and the templates that it includes.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from shlex import quote
from typing import Any, BinaryIO, NamedTuple

import msgspec
from jinja2 import Environment, FileSystemLoader, StrictUndefined
from msgspec import UNSET, structs

from kubeproof.conformance.commands.check.time_axis import build_time_axis, complete_incident, format_legend
from kubeproof.conformance.commands.compare.presenter import format_differences
from kubeproof.conformance.commands.conform.apiserver.presenter import format_guarantees
from kubeproof.conformance.commands.conform.component.presenter import tabulate_faults
from kubeproof.conformance.commands.conform.elector.presenter import format_elector_findings
from kubeproof.conformance.commands.conform.store.presenter import format_needs
from kubeproof.conformance.commands.explore.searches import format_searches
from kubeproof.conformance.commands.failover.plane_drawing import draw_plane
from kubeproof.conformance.commands.failover_time.presenter import format_failures
from kubeproof.conformance.commands.prove.text import is_exception, summarize_proofs
from kubeproof.conformance.commands.schedule.presenter import format_table
from kubeproof.conformance.interactive.page import ASSETS
from kubeproof.conformance.report import outage_charts, outages
from kubeproof.conformance.report.fields import (
    get_evidence,
    get_incident,
    get_line,
    get_replay_command,
    get_violations,
)
from kubeproof.conformance.report.hazards import list_reachable_hazards, summarize_hazards
from kubeproof.conformance.report.lines import select_brief
from kubeproof.conformance.report.opening import get_field_label, list_opening_sentences
from kubeproof.conformance.report.pictures import Picture, draw_result, draw_run
from kubeproof.conformance.report.results import format_title, format_write_diff, sort_evidence_by_time
from kubeproof.conformance.run.details.apiserver import ApiServerDetails
from kubeproof.conformance.run.details.campaign import CampaignDetails, ComponentDetails
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.elector import ElectorDetails
from kubeproof.conformance.run.details.evidence import Evidence, PropertyViolation, RejectionDetails
from kubeproof.conformance.run.details.exploration import BugDetails, ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.details.manifests import ManifestsDetails, ManifestViolation
from kubeproof.conformance.run.details.placement import PlacementDetails
from kubeproof.conformance.run.details.proof import MutantDetails, ProofDetails, SolverDetails
from kubeproof.conformance.run.details.raft import ComparisonDetails, InteractionDetails
from kubeproof.conformance.run.details.store import StoreDetails
from kubeproof.conformance.run.details.timing import TimingDetails
from kubeproof.conformance.run.properties import format_property_counts, list_unchecked
from kubeproof.conformance.run.verdict import SEVERITY, Details, Result, Verdict

FOLDER = Path(__file__).parent
HIDDEN = {"diff", "counterexample", "replay", "run", "line", "covered", "violation", "outage_survived", "failure", "prevention"}
"""Details that have a place of their own on the page."""
IN_MESSAGE = {"event", "accepted", "node", "reason", "field", "expected", "seen"}
"""Details of a rejected event, which the message says."""
AS_USUAL = {"resumed", "local_step_seconds", "expected", "expected_property", "as_expected"}
"""Details of an exploration that matter only to programs, if the verdict is the expected one."""


class Section(NamedTuple):
    """What the template needs to render one result."""

    result: Result
    figures: Mapping[str, object]
    evidence: Sequence[Evidence]
    picture: Picture

    @property
    def opening(self) -> list[str]:
        """The sentences with which the terminal opens, after the one that says what was checked."""
        _, *sentences = list_opening_sentences(self.result)
        details = self.result.details
        if incident := get_incident(self.result):
            return [*incident.summary, *sentences]
        if isinstance(details, BugDetails) and details.story:
            if self.result.verdict is Verdict.HOLDS:
                sentences = [f"The documented bug is found: it violates {self.result.property}. Without it, nothing is found."]
            return [*sentences, f"With the bug: {details.violation}", f"cause: {details.fault}; source: {details.reference}"]
        if isinstance(details, ProofDetails):
            return [*sentences, *_select_brief(summarize_proofs([self.result], explain=False))]
        return [summarize_hazards(self.result), *sentences]

    @property
    def violations(self) -> Sequence[PropertyViolation]:
        """The violations of the result, the main one first."""
        return get_violations(self.result)

    @property
    def replay(self) -> str | None:
        """The command that reproduces the result."""
        return get_replay_command(self.result)


class Proofs(NamedTuple):
    """The listed proofs and mutants, by specification and name."""

    specs: Mapping[str, list[tuple[str, Result]]]
    exceptions: Mapping[str, Result]
    graphs: Mapping[str, list[str]]
    summary: list[str]
    """What all proofs amount to, such as the theorem."""
    colour: str


def write_page(file: BinaryIO, results: Sequence[Result]) -> None:
    """Write the page."""
    proofs = [result for result in results if result.kind in ("proof", "mutant")]
    others = [complete_incident(result) for result in results if not _is_listed_proof(result)]
    others.sort(key=lambda result: -SEVERITY[result.verdict])
    page = _load_template().render(results=results, sections=[*map(_build_section, others)], proofs=_index_proofs(proofs))
    file.write(page.encode("utf-8", "replace"))


def _is_listed_proof(result: Result) -> bool:
    """Return whether a result is only an item in the list of proofs. One with evidence gets a section of its own."""
    has_evidence = isinstance(result.details, SolverDetails) and result.details.evidence is not UNSET
    return result.kind in ("proof", "mutant") and not has_evidence


@cache
def _load_template() -> Any:
    """Return page.html, with the functions that the templates call."""
    environment = Environment(
        loader=FileSystemLoader([FOLDER, ASSETS]), autoescape=True, undefined=StrictUndefined, trim_blocks=True
    )
    # Templates test the type of details before they read a field: `details is CheckDetails`.
    for type_ in (
        CampaignDetails,
        CheckDetails,
        ComponentDetails,
        FailoverDetails,
        ManifestsDetails,
        ProofDetails,
        SolverDetails,
    ):
        environment.tests[type_.__name__] = lambda details, type_=type_: isinstance(details, type_)
    environment.globals |= {
        "as_json": _embed_json,
        "bars": _lay_out_operations,
        "brief": _select_brief,
        "counted": format_property_counts,
        "counts": _count_verdicts,
        "figure": _format_figure,
        "format_write_diff": format_write_diff,
        "hazards": _draw_hazards,
        "in_time_order": sort_evidence_by_time,
        "incidents": _list_incidents,
        "label_of": get_field_label,
        "legend_of": format_legend,
        "levels": _scale_levels,
        "outage_charts": outage_charts,
        "outages": outages,
        "draw_plane": draw_plane,
        "quote": quote,
        "reachable": _name_reachable_hazards,
        "sentences": list_opening_sentences,
        "shown": _label_verdict,
        "tabulate_faults": tabulate_faults,
        "text": _format_text_block,
        "time_axis": _embed_time_axis,
        "title_of": format_title,
        "unchecked": list_unchecked,
    }
    return environment.get_template("page.html")


def _build_section(result: Result) -> Section:
    """Return the section of a result."""
    figures = _select_figures(result.details)
    if _list_incidents(result):  # They have their own evidence and pictures.
        return Section(result, figures, (), Picture())
    evidence = sort_evidence_by_time(get_evidence(result), result)
    if isinstance(result.details, BugDetails):
        evidence = _cite_steps(result.details.story)
    return Section(result, figures, evidence, draw_result(result, evidence))


def _cite_steps(steps: Iterable[str]) -> list[Evidence]:
    return [Evidence(None, None, step) for step in steps]


def _select_brief(lines: Iterable[str]) -> list[str]:
    """Return the lines that the terminal prints by default."""
    return [*select_brief(lines, Counter())]


def _select_figures(details: Details) -> dict[str, object]:
    """Return the numbers and words of a result that the page does not show elsewhere."""
    hidden = set(HIDDEN)
    if isinstance(details, RejectionDetails) and details.reason is not UNSET:
        hidden |= IN_MESSAGE
    if isinstance(details, ExplorationDetails) and details.as_expected:
        hidden |= AS_USUAL
    fields = structs.asdict(details)
    return {name: value for name, value in fields.items() if name not in hidden and isinstance(value, int | float | str)}


def _list_incidents(result: Result) -> list[ManifestViolation]:
    """Return the violations whose steps move pods between nodes."""
    return [violation for violation in get_violations(result) if isinstance(violation, ManifestViolation)]


def _draw_hazards(result: Result) -> Iterator[tuple[ExploredHazard, Picture, list[Evidence]]]:
    """Yield each reachable hazard with its picture and its steps."""
    for hazard in list_reachable_hazards(result):
        steps = _cite_steps(hazard.steps or ())
        picture = draw_run(hazard.run, steps, is_fresh=True) if hazard.run else Picture()
        yield hazard, picture, steps


def _name_reachable_hazards(results: Iterable[Result]) -> list[str]:
    """Return the names of the hazards that any of the results has reached."""
    return [*dict.fromkeys(hazard.id for result in results for hazard in list_reachable_hazards(result))]


def _format_figure(value: object) -> str:
    """Return a number or a word as people read it."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int):
        return f"{value:,}"
    return f"{value:.3g}" if isinstance(value, float) else str(value)


def _label_verdict(result: Result) -> tuple[str, str]:
    """Return a verdict in words, and the verdict whose colour it gets. A hazard is a warning, and a violated mutant a success."""
    if result.verdict is Verdict.HOLDS and list_reachable_hazards(result):
        return "holds with hazards", "unknown"
    if is_exception(result):
        return "exception", "unknown"
    is_expected = isinstance(result.details, MutantDetails) and result.details.expected is result.verdict
    return (f"{result.verdict.value} as expected", "holds") if is_expected else (result.verdict.value, result.verdict.value)


def _count_verdicts(results: Iterable[Result]) -> list[tuple[tuple[str, str], int]]:
    """Return how many results have each label."""
    return sorted(Counter(map(_label_verdict, results)).items())


def _embed_json(value: object) -> str:
    """Return JSON for a script element. `<` is escaped, since only that could end the element."""
    return json.dumps(value, separators=(",", ":"), default=msgspec.to_builtins).replace("<", "\\u003c")


class Bar(NamedTuple):
    """A client's operation as a bar in the row of its process. `left` and `width` are percentages."""

    row: int
    left: float
    width: float
    text: str
    line: object
    is_wrong: bool


def _embed_time_axis(result: Result) -> str:
    """Return the timeline of an incident as JSON, or "" if the result has none."""
    return "" if (data := build_time_axis(result)) is None else _embed_json(data)


def _lay_out_operations(result: Result) -> tuple[list[str], list[Bar], int]:
    """Lay out the conflicting operations of a history. The one on the result's line is marked as wrong.

    Returns the processes, their operations, and the number of different times, of which only the order matters.
    """
    if not isinstance(result.details, CheckDetails) or not result.details.core:
        return [], [], 0
    core = result.details.core
    violation = get_line(result)
    times = sorted({time for operation in core for time in (operation.call, operation.end) if time is not None})
    position = {time: 100 * number / max(1, len(times)) for number, time in enumerate(times)} | {None: 100.0}
    processes = [*dict.fromkeys(each.process for each in core)]
    found = []
    for each in core:
        left = position[each.call]
        right = position[each.end]
        is_wrong = violation is not None and each.line == violation
        found.append(Bar(processes.index(each.process), left, right - left, each.operation, each.line, is_wrong))
    return processes, found, len(times)


def _index_proofs(proofs: Sequence[Result]) -> Proofs:
    """Index proofs and mutants. Their subjects have the form "SPEC NAME"."""
    specs: dict[str, list[tuple[str, Result]]] = {}
    exceptions = {}
    graphs = {}
    for result in filter(_is_listed_proof, proofs):
        spec = result.details.spec if isinstance(result.details, SolverDetails) else None
        name = result.subject.partition(" ")[2] or result.subject
        if is_exception(result):
            exceptions[name] = result
        else:
            specs.setdefault(spec or "", []).append((name, result))
        if isinstance(result.details, ProofDetails) and result.details.graph:
            graphs[spec or ""] = result.details.graph
    summary = []
    for kind in ("proof", "mutant"):
        summary += _select_brief(summarize_proofs([result for result in proofs if result.kind == kind], explain=False))
    has_passed = all(is_exception(result) or _label_verdict(result)[1] == "holds" for result in proofs)
    return Proofs(specs, exceptions, graphs, summary, "holds" if has_passed else "unknown")


def _format_text_block(result: Result) -> str:
    """Return what the page copies from the terminal: differences, or the table of nodes, needs, searches or failover times."""
    match result.details:
        case TimingDetails():
            return "\n".join(format_failures(result))
        case ApiServerDetails():
            return "\n".join(format_guarantees(result.details, draws_hazards=True))
        case ElectorDetails():
            return "\n".join(format_elector_findings(result.details))
        case StoreDetails():
            return "\n".join(format_needs(result))
        case PlacementDetails():
            return "\n".join(format_table(result.details))
        case ComparisonDetails():
            return "\n".join(line for group in result.details.differences for line in format_differences(group))
        case ExplorationDetails():
            return "\n".join(_select_brief(format_searches(result.details)))
        case InteractionDetails():
            return result.details.diff or ""
    return ""


def _scale_levels(result: Result) -> list[tuple[int, float]]:
    """Return the number of new states in each level of a search, also as a percentage of the largest level."""
    if not isinstance(result.details, ExplorationDetails) or not result.details.levels:
        return []
    counts = result.details.levels
    most = max(counts) or 1
    return [(count, 100 * count / most) for count in counts]
