"""Collects what CI shows at a line of a file. The writers of SARIF and of GitHub's annotations share it."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.conformance.report.fields import get_evidence, get_line
from kubeproof.conformance.run.details.manifests import Place
from kubeproof.conformance.run.verdict import Result

if TYPE_CHECKING:
    from kubeproof.conformance.report.presenter import AnyPresenter


class Annotation(NamedTuple):
    """What CI shows at one line: a whole result, or one of its violations."""

    presenter: AnyPresenter
    """Its result has the property and the message of this violation."""
    place: Place | None = None
    """Where the violation is written; None for a whole result."""
    story: Sequence[str] = ()
    """The lines that follow the message."""
    events: Sequence[str] = ()
    """The events that cause it, such as a drain."""


def annotate_violation(
    presenter: AnyPresenter, property_: str, message: str, story: Sequence[str], place: Place | None
) -> Annotation:
    """Return the annotation of one among several violations of a result."""
    result = replace(presenter.result, property=property_, message=message)
    return Annotation(replace(presenter, result=result), place, story)


def collect_annotations(presenters: Iterable[AnyPresenter]) -> list[Annotation]:
    """Return the annotations of the results that have not passed. Those that share their causes come last."""
    failed = [presenter for presenter in presenters if not presenter.has_passed]
    failed.sort(key=lambda presenter: presenter.shares_causes)
    groups = [[*group] for _, group in groupby(failed, type)]
    return [annotation for group in groups for annotation in group[0].merge_annotations(group)]


def collect_warnings(presenters: Iterable[AnyPresenter]) -> dict[Place, AnyPresenter]:
    """Return each warning once, with the first result that has it."""
    warnings: dict[Place, AnyPresenter] = {}
    for presenter in presenters:
        for place in presenter.list_warnings():
            warnings.setdefault(place, presenter)
    return warnings


def locate_evidence(result: Result, run: str | None) -> tuple[str, int]:
    """Return the line that a result cites. Without one, its input is preferred to its `run`, since that is in no repository."""
    evidence = get_evidence(result)
    line = get_line(result) or next((item.line for item in evidence if item.line), None)
    input_file = re.sub(r"\.py:\w+$", ".py", result.subject)  # A model may be FILE.py:NAME.
    if line is None and os.path.isfile(input_file):
        return input_file, 1
    file = next((item.file for item in evidence if item.line == line and item.file), None)
    return file or run or result.subject, line or 1
