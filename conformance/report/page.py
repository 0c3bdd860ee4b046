"""Writes results as one self-contained HTML page, for `--report` and `kubeproof report`.

Styles, scripts and data are inlined, so the page works as a CI artifact and without a network. Each result becomes a section,
the failures first: one sentence, a picture or table, and a block for each finding. The markup is in page.html and section.html,
which the templates of single commands extend with the parts in blocks.html.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from shlex import quote
from typing import Any, BinaryIO, NamedTuple

import msgspec

from kubeproof.conformance.interactive.page import ASSETS
from kubeproof.conformance.report.lines import list_brief
from kubeproof.conformance.report.opening import get_field_label
from kubeproof.conformance.report.pictures import Picture
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.results import format_guard
from kubeproof.conformance.report.sentences import Opening, compose_opening, end_sentence, has_own_start, title_advice
from kubeproof.conformance.report.templates import build_environment
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.details.manifests import ManifestViolation
from kubeproof.conformance.run.properties import format_property_counts, list_unchecked
from kubeproof.conformance.run.verdict import SEVERITY

FOLDER = Path(__file__).parent


class Section(NamedTuple):
    """What the template needs to render one result."""

    presenter: AnyPresenter
    opening: Opening
    evidence: Sequence[Evidence]
    picture: Picture
    incidents: Sequence[ManifestViolation] = ()
    """The violations whose steps move pods between nodes. They have their own evidence and pictures."""


def write_page(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    """Write the page."""
    sections = [_build_section(presenter.complete()) for presenter in presenters if presenter.has_section]
    sections.sort(key=lambda section: -SEVERITY[section.presenter.result.verdict])
    page = _load_template().render(
        presenters=presenters,
        sections=sections,
        verdicts=sorted(Counter(presenter.label_verdict() for presenter in presenters).items()),
        alarming=[colour for presenter in presenters if (colour := presenter.label_verdict()[1]) != "holds"],
        reachable=[*dict.fromkeys(hazard.id for presenter in presenters for hazard in presenter.hazards)],
    )
    file.write(page.encode("utf-8", "replace"))


def _count_checks(verdict: str, count: int) -> str:
    """Return how many checks have a verdict. Of its words, only "holds" is a verb and needs a subject."""
    if verdict == "holds":
        return "1 check passed" if count == 1 else f"{count} checks passed"
    return f"{count} {verdict}{'s' if verdict == 'exception' and count > 1 else ''}"


@cache
def _load_template() -> Any:
    """Return page.html, with the functions that the templates call."""
    environment = build_environment([FOLDER, ASSETS, FOLDER.parent])
    environment.globals |= {
        "as_json": _embed_json,
        "brief": list_brief,
        "count_checks": _count_checks,
        "counted": format_property_counts,
        "end_sentence": end_sentence,
        "figure": _format_figure,
        "format_guard": format_guard,
        "has_own_start": has_own_start,
        "label_of": get_field_label,
        "quote": quote,
        "title_advice": title_advice,
        "unchecked": list_unchecked,
    }
    return environment.get_template("page.html")


def _build_section(presenter: AnyPresenter) -> Section:
    """Return the section of a result."""
    opening = compose_opening(presenter)
    if incidents := [violation for violation in presenter.violations if isinstance(violation, ManifestViolation)]:
        return Section(presenter, opening, (), Picture(), incidents)
    steps = presenter.list_steps()
    return Section(presenter, opening, steps, presenter.draw(steps))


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
