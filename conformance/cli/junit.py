"""Writes results as JUnit XML for `--junit`, which most CI systems display as a test report.

Each result is a test case, with the text that the terminal would print. `violated` is a failure; `invalid` and `unknown` are
errors.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import BinaryIO
from xml.etree import ElementTree

import click

from kubeproof.conformance.cli.output import counted_as, findings_of, place_of
from kubeproof.conformance.cli.repository import relate_to_root
from kubeproof.conformance.report.components import component_lines
from kubeproof.conformance.report.exploration import exploration_lines
from kubeproof.conformance.report.hazards import summary_of
from kubeproof.conformance.report.operators import operator_lines
from kubeproof.conformance.report.results import check_lines, event_of, printable, title_of
from kubeproof.conformance.report.store import store_lines
from kubeproof.conformance.run.details.campaign import ComponentDetails
from kubeproof.conformance.run.details.store import StoreDetails
from kubeproof.conformance.run.terminal import escape
from kubeproof.conformance.run.verdict import Result, Verdict

OUTCOMES = {Verdict.VIOLATED: "failure", Verdict.INVALID: "error", Verdict.UNKNOWN: "error"}


def write_junit(file: BinaryIO, results: Sequence[Result]) -> None:
    """Write the results as a test suite."""
    seconds = f"{sum(result.seconds for result in results):.3f}"
    outcomes = [OUTCOMES.get(counted_as(result)) for result in results]
    counts = {f"{outcome}s": str(outcomes.count(outcome)) for outcome in ("failure", "error")}
    suite = ElementTree.Element("testsuite", {"name": "kubeproof", "tests": str(len(results)), "time": seconds, **counts})
    for result, outcome in zip(results, outcomes, strict=True):
        name = printable(title_of(result))
        time = f"{result.seconds:.3f}"
        case = ElementTree.SubElement(suite, "testcase", classname=f"kubeproof.{result.kind}", name=name, time=time)
        text = escape("\n".join(map(click.unstyle, _lines(result))))
        first = findings_of(result)[0]
        if first.place is not None:
            path, line = place_of(first.result, first.place)
            case.attrib |= {"file": printable(relate_to_root(path)), "line": str(line)}
        if outcome is None:
            ElementTree.SubElement(case, "system-out").text = text
        else:
            what = ": ".join(printable(text) for text in (result.property, result.message) if text)
            ElementTree.SubElement(case, outcome, type=result.verdict.value, message=what).text = text
    ElementTree.ElementTree(suite).write(file, encoding="utf-8", xml_declaration=True)


def _lines(result: Result) -> list[str]:
    if summary_of(result):
        return exploration_lines(result)
    if result.kind == "operator":
        return operator_lines(result)
    if isinstance(result.details, ComponentDetails):
        return component_lines(result)
    if isinstance(result.details, StoreDetails):
        return store_lines(result)
    if not event_of(result):
        return check_lines(result)
    from kubeproof.conformance.report.manifests import closing_lines, manifests_lines

    return manifests_lines(result, verbose=True) + closing_lines([result], verbose=True)
