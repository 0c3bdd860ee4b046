"""Writes results as one self-contained HTML page, for `--report` and `kubeproof report`.

Styles, scripts and data are inlined, so the page works as a CI artifact and without a network. Each result becomes a section,
the failures first, with a diagram of its trace if it has one. Proofs are numerous and short, so they are listed by
specification at the end. This module prepares the data; the markup is in page.html and the templates that it includes.
"""

from __future__ import annotations

import json
import os
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from shlex import quote
from typing import Any, BinaryIO, NamedTuple

import msgspec
from jinja2 import Environment, FileSystemLoader, StrictUndefined
from msgspec import UNSET, structs

from kubeproof.conformance.report import outages
from kubeproof.conformance.report.apiserver import format_guarantees
from kubeproof.conformance.report.components import tabulate_faults
from kubeproof.conformance.report.fields import (
    get_counterexample,
    get_evidence,
    get_line,
    get_replay_command,
    get_run,
    get_violations,
)
from kubeproof.conformance.report.hazards import list_reachable_hazards, summarize_hazards
from kubeproof.conformance.report.history import FACTS, History, read_facts, read_history
from kubeproof.conformance.report.placement import format_table
from kubeproof.conformance.report.results import format_title, format_write_diff, get_field_label, sort_evidence_by_time
from kubeproof.conformance.report.sequence import Diagram, draw_sequence
from kubeproof.conformance.report.store import format_needs
from kubeproof.conformance.report.time_axis import build_time_axis, complete_incident, format_legend
from kubeproof.conformance.report.timing import format_failures
from kubeproof.conformance.run.details.apiserver import ApiServerDetails
from kubeproof.conformance.run.details.campaign import CampaignDetails, ComponentDetails
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.evidence import Evidence, PropertyViolation, RejectionDetails
from kubeproof.conformance.run.details.exploration import BugDetails, ExplorationDetails, ExploredHazard
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.details.manifests import ManifestsDetails, ManifestViolation
from kubeproof.conformance.run.details.placement import PlacementDetails
from kubeproof.conformance.run.details.proof import MutantDetails, ProofDetails, SolverDetails
from kubeproof.conformance.run.details.raft import InteractionDetails
from kubeproof.conformance.run.details.store import StoreDetails
from kubeproof.conformance.run.details.timing import TimingDetails
from kubeproof.conformance.run.properties import format_property_counts, list_unchecked
from kubeproof.conformance.run.verdict import SEVERITY, Details, InvalidInput, Result, Verdict

FOLDER = Path(__file__).parent
HIDDEN = {"diff", "counterexample", "replay", "run", "line", "covered", "violation", "outage_survived", "failure"}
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
    history: str
    """The diagram's data as JSON; "" without a diagram."""
    source: str
    """The Run that the diagram shows."""
    sequence: Diagram | None = None
    """What is drawn instead for a Run of a failover."""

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

    specs: list[str]
    properties: list[str]
    results: Mapping[tuple[str, str], Result]
    graphs: Mapping[str, list[str]]


def write_page(file: BinaryIO, results: Sequence[Result]) -> None:
    """Write the page."""
    proofs = [result for result in results if _is_listed_proof(result)]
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
    environment = Environment(loader=FileSystemLoader(FOLDER), autoescape=True, undefined=StrictUndefined, trim_blocks=True)
    # Templates test the type of details before they read a field: `details is CheckDetails`.
    for type_ in (
        BugDetails,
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
        "outages": outages,
        "quote": quote,
        "reachable": _name_reachable_hazards,
        "shown": _label_verdict,
        "summary_of": summarize_hazards,
        "tabulate_faults": tabulate_faults,
        "text": _format_text_block,
        "time_axis": _embed_time_axis,
        "title_of": format_title,
        "unchecked": list_unchecked,
    }
    return environment.get_template("page.html")


def _build_section(result: Result) -> Section:
    """Return the section of a result, with a diagram if there is a Run or a single file of Raft facts."""
    details = result.details
    evidence = sort_evidence_by_time(get_evidence(result), result)
    figures = _select_figures(details)
    if result.kind == "proof":  # a run of a specification, which has no actors
        return Section(result, {}, evidence, "", "")
    if _list_incidents(result):  # they have their own evidence and pictures
        return Section(result, figures, (), "", "")
    format_ = details.format if isinstance(details, CheckDetails) else None
    # Merged files have no common order of lines, and a pipe cannot be read again.
    has_facts = format_ == FACTS and result.subject != "-" and os.path.isfile(result.subject)
    checked_file = result.subject if has_facts or format_ == "run" else ""
    path = get_run(result) or checked_file
    line = get_line(result)
    causes = [item.line for item in evidence if item.file == path]
    if has_facts and causes:
        line = causes[-1]
    history = _read(path, line, has_facts=has_facts) if path else None
    if history and (sequence := draw_sequence(history)):
        return Section(result, figures, evidence, "", path, sequence)
    if history and get_counterexample(result):
        line = history.lines[-1]
    data = "" if history is None else _embed_json(_build_diagram_data(history, line, causes))
    return Section(result, figures, evidence, data, path)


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


def _draw_hazards(result: Result) -> list[tuple[ExploredHazard, Diagram | None, str]]:
    """Return each reachable hazard with its sequence diagram, or else the data of a space-time diagram at its last step."""
    found = []
    for hazard in list_reachable_hazards(result):
        run = _read(hazard.run, None) if hazard.run else None
        sequence = draw_sequence(run) if run else None
        data = _embed_json(_build_diagram_data(run, run.lines[-1])) if run and run.lines and not sequence else ""
        found.append((hazard, sequence, data))
    return found


def _name_reachable_hazards(results: Iterable[Result]) -> list[str]:
    """Return the names of the hazards that any of the results has reached."""
    return [*dict.fromkeys(hazard.id for result in results for hazard in list_reachable_hazards(result))]


def _read(path: str, line: int | None, *, has_facts: bool = False) -> History | None:
    try:
        return read_facts(path, line) if has_facts else read_history(path, line)
    except InvalidInput:  # the result says what is wrong with the file
        return None


def _build_diagram_data(history: History, violation: int | None, causes: Collection[object] = ()) -> Mapping[str, object]:
    """Return a space-time diagram as the JSON that diagram.js reads. `causes` are the lines of the evidence."""
    actors = history.actors
    lane_of = {actor: number for number, actor in enumerate(actors)}
    return {
        "actors": actors,
        "first": history.first,
        "ends": history.is_whole,
        "violation": history.lines.index(violation) if violation in history.lines else None,
        "causes": [number for number, line in enumerate(history.lines) if line in causes],
        "labelled": history.header.system == FACTS,
        "events": [
            {
                "actor": lane_of[event.actor],
                "action": event.action,
                "sentence": history.sentence(event),
                "line": line,
                "time": event.time_ms,
                "args": event.args,
                "message": event.message,
                "states": dict(history.state_after(event)),
            }
            for line, event in zip(history.lines, history.events, strict=True)
        ],
        "arrows": [(begin, end, lane_of[to or history.events[end].actor], lost) for begin, end, to, lost in history.arrows],
        "phases": [(lane_of.get(actor, -1), *others) for actor, *others in history.phases],
    }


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


def _index_proofs(proofs: Iterable[Result]) -> Proofs:
    """Index proofs and mutants. Their subjects have the form "SPEC NAME"."""
    found = {}
    graphs = {}
    for result in proofs:
        spec = result.details.spec if isinstance(result.details, SolverDetails) else None
        found[str(spec), result.subject.partition(" ")[2] or result.subject] = result
        if isinstance(result.details, ProofDetails) and result.details.graph:
            graphs[str(spec)] = result.details.graph
    return Proofs([*dict.fromkeys(spec for spec, _ in found)], [*dict.fromkeys(name for _, name in found)], found, graphs)


def _format_text_block(result: Result) -> str:
    """Return what the page copies from the terminal: a diff, or the table of nodes, needs or failover times."""
    match result.details:
        case TimingDetails():
            return "\n".join(format_failures(result))
        case ApiServerDetails():
            return "\n".join(format_guarantees(result.details, draws_hazards=True))
        case StoreDetails():
            return "\n".join(format_needs(result))
        case PlacementDetails():
            return "\n".join(format_table(result.details))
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
