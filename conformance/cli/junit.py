"""Writes results as JUnit XML for `--junit`, which most CI systems display as a test report.

Each result is a test case, with the text that the terminal would print. `violated` is a failure; `invalid` and `unknown` are
errors. A mutant that is refuted as expected passes, and a missing expected violation fails.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import BinaryIO
from xml.etree import ElementTree

import click

from kubeproof.conformance.cli.repository import locate_finding, relate_to_root
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.results import make_printable
from kubeproof.conformance.run.terminal import escape
from kubeproof.conformance.run.verdict import Verdict

OUTCOMES = {Verdict.VIOLATED: "failure", Verdict.INVALID: "error", Verdict.UNKNOWN: "error"}


def write_junit(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    """Write the results as a test suite."""
    seconds = f"{sum(presenter.result.seconds for presenter in presenters):.3f}"
    outcomes = [OUTCOMES.get(presenter.ci_verdict) for presenter in presenters]
    counts = {f"{outcome}s": str(outcomes.count(outcome)) for outcome in ("failure", "error")}
    suite = ElementTree.Element("testsuite", {"name": "kubeproof", "tests": str(len(presenters)), "time": seconds, **counts})
    for presenter, outcome in zip(presenters, outcomes, strict=True):
        result = presenter.result
        name = make_printable(presenter.title)
        time = f"{result.seconds:.3f}"
        case = ElementTree.SubElement(suite, "testcase", classname=f"kubeproof.{result.kind}", name=name, time=time)
        text = escape("\n".join(map(click.unstyle, presenter.format_alone())))
        first = presenter.list_annotations()[0]
        if first.place is not None:
            path, line = locate_finding(first.presenter, first.place)
            case.attrib |= {"file": make_printable(relate_to_root(path)), "line": str(line)}
        if outcome is None:
            ElementTree.SubElement(case, "system-out").text = text
        else:
            what = ": ".join(make_printable(text) for text in (result.property, result.message) if text)
            ElementTree.SubElement(case, outcome, type=result.verdict.value, message=what).text = text
    ElementTree.ElementTree(suite).write(file, encoding="utf-8", xml_declaration=True)
