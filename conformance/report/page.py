"""Writes results as one self-contained HTML page, for `--report`.

Styles, scripts and data are inlined, so the page works as a CI artifact and without a network. It starts with the diagnosis
of all results (diagnosis.html). Then each gets a section for its pictures, the failures first. The templates of single commands
extend section.html with the parts in blocks.html.
"""

import json
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any, BinaryIO, NamedTuple

import click
import msgspec

from kubeproof.conformance.interactive.page import ASSETS
from kubeproof.conformance.report.diagnosis import Diagnosis, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.opening import get_field_label
from kubeproof.conformance.report.pictures import Picture
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.screen import LINES_MAX, format_last_line, name_place, state_fix
from kubeproof.conformance.report.templates import build_environment
from kubeproof.conformance.report.together import diagnose_all, has_failed
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.exploration import ExploredHazard
from kubeproof.conformance.run.results.details.manifests import ManifestViolation
from kubeproof.conformance.run.results.verdict import SEVERITY
from kubeproof.conformance.run.settings.properties import format_property_counts

FOLDER = Path(__file__).parent


class Section(NamedTuple):
    """What the template needs to render one result."""

    presenter: AnyPresenter
    evidence: Sequence[Evidence]
    picture: Picture
    incidents: Sequence[ManifestViolation] = ()
    """The violations whose steps move pods between nodes. They have their own evidence and pictures."""
    hazards: Sequence[tuple[ExploredHazard, Picture, Sequence[Evidence]]] = ()


def write_page(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    """Write the page."""
    sections = [_build_section(presenter.complete()) for presenter in presenters if presenter.has_section]
    sections.sort(key=lambda section: -SEVERITY[section.presenter.result.verdict])
    diagnosis = diagnose_all(presenters)
    is_failure = has_failed(presenters)
    page = _load_template().render(
        presenters=presenters,
        sections=sections,
        diagnosis=diagnosis,
        branches=_attach_branches(diagnosis, sections),
        last_line=click.unstyle(format_last_line(diagnosis, has_failed=is_failure)),
        extent=diagnosis.list_extent() if diagnosis.partial and not is_failure else [],  # The header has the counts.
        colour=_choose_colour(diagnosis, is_failure=is_failure),
    )
    file.write(page.encode("utf-8", "replace"))


def _attach_branches(diagnosis: Diagnosis, sections: Sequence[Section]) -> dict[Problem, Picture]:
    """Return the drawing of each problem that cites a branch of a sweep. It stands with the problem, and not in its section."""
    pictures = [picture for each in sections for picture in (each.picture, *(picture for _, picture, _ in each.hazards))]
    branches = {picture.source: picture for picture in pictures if picture.branch}
    return {problem: branches[place.file] for problem in diagnosis.problems for place in problem.places if place.file in branches}


def _choose_colour(diagnosis: Diagnosis, *, is_failure: bool) -> str:
    """Return the verdict whose colour the header gets. Hazards and warnings are not green, although they pass."""
    if diagnosis.problems:
        return diagnosis.problems[0].heading.colour
    return Heading.VIOLATED.colour if is_failure else diagnosis.heading.colour


@cache
def _load_template() -> Any:
    """Return page.html, with the functions that the templates call."""
    environment = build_environment([FOLDER, ASSETS, FOLDER.parent])
    environment.globals |= {
        "as_json": _embed_json,
        "counted": format_property_counts,
        "figure": _format_figure,
        "label_of": get_field_label,
        "lines_max": LINES_MAX,
        "name_place": name_place,
        "state_fix": state_fix,
    }
    return environment.get_template("page.html")


def _build_section(presenter: AnyPresenter) -> Section:
    """Return the section of a result."""
    if incidents := [violation for violation in presenter.violations if isinstance(violation, ManifestViolation)]:
        return Section(presenter, (), Picture(), incidents)
    steps = presenter.list_steps()
    return Section(presenter, steps, presenter.draw(steps), hazards=[*presenter.draw_hazards()])


def _format_figure(value: object) -> str:
    """Return a number or a word as people read it."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int):
        return f"{value:,}"
    return f"{value:.3g}" if isinstance(value, float) else str(value)


def _embed_json(value: object) -> str:
    """Return JSON for a script element. `<` is escaped, since only that could end the element."""
    return json.dumps(value, separators=(",", ":"), default=msgspec.to_builtins).replace("<", "\\u003c")
