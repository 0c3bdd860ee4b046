"""Writes results as JUnit XML for `--junit`, which most CI systems display as a test report.

Each result is a test case, with the text that the terminal would print. `violated` is a failure; `invalid` and `unknown` are
errors. A mutant that is refuted as expected passes, and a missing expected violation fails.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import BinaryIO
from xml.etree import ElementTree

import click

from kubeproof.conformance.cli.output import list_annotations, locate_finding
from kubeproof.conformance.cli.repository import relate_to_root
from kubeproof.conformance.commands.conform.apiserver.presenter import format_api_server_result
from kubeproof.conformance.commands.conform.component.presenter import format_component_result
from kubeproof.conformance.commands.conform.elector.presenter import format_elector_result
from kubeproof.conformance.commands.conform.store.presenter import format_store_result
from kubeproof.conformance.commands.explore.presenter import format_exploration
from kubeproof.conformance.commands.operator.presenter import format_operator_result
from kubeproof.conformance.commands.requirements import decide_ci_verdict
from kubeproof.conformance.report.hazards import summarize_hazards
from kubeproof.conformance.report.results import format_check_result, format_title, get_manifests_event, make_printable
from kubeproof.conformance.run.details.apiserver import ApiServerDetails
from kubeproof.conformance.run.details.campaign import ComponentDetails
from kubeproof.conformance.run.details.elector import ElectorDetails
from kubeproof.conformance.run.details.store import StoreDetails
from kubeproof.conformance.run.terminal import escape
from kubeproof.conformance.run.verdict import Result, Verdict

OUTCOMES = {Verdict.VIOLATED: "failure", Verdict.INVALID: "error", Verdict.UNKNOWN: "error"}


def write_junit(file: BinaryIO, results: Sequence[Result]) -> None:
    """Write the results as a test suite."""
    seconds = f"{sum(result.seconds for result in results):.3f}"
    outcomes = [OUTCOMES.get(decide_ci_verdict(result)) for result in results]
    counts = {f"{outcome}s": str(outcomes.count(outcome)) for outcome in ("failure", "error")}
    suite = ElementTree.Element("testsuite", {"name": "kubeproof", "tests": str(len(results)), "time": seconds, **counts})
    for result, outcome in zip(results, outcomes, strict=True):
        name = make_printable(format_title(result))
        time = f"{result.seconds:.3f}"
        case = ElementTree.SubElement(suite, "testcase", classname=f"kubeproof.{result.kind}", name=name, time=time)
        text = escape("\n".join(map(click.unstyle, _format_by_kind(result))))
        first = list_annotations(result)[0]
        if first.place is not None:
            path, line = locate_finding(first.result, first.place)
            case.attrib |= {"file": make_printable(relate_to_root(path)), "line": str(line)}
        if outcome is None:
            ElementTree.SubElement(case, "system-out").text = text
        else:
            what = ": ".join(make_printable(text) for text in (result.property, result.message) if text)
            ElementTree.SubElement(case, outcome, type=result.verdict.value, message=what).text = text
    ElementTree.ElementTree(suite).write(file, encoding="utf-8", xml_declaration=True)


def _format_by_kind(result: Result) -> list[str]:
    if summarize_hazards(result):
        return format_exploration(result)
    if result.kind == "operator":
        return format_operator_result(result)
    if isinstance(result.details, ComponentDetails):
        return format_component_result(result)
    if isinstance(result.details, ApiServerDetails):
        return format_api_server_result(result)
    if isinstance(result.details, ElectorDetails):
        return format_elector_result(result)
    if isinstance(result.details, StoreDetails):
        return format_store_result(result)
    if not get_manifests_event(result):
        return format_check_result(result)
    from kubeproof.conformance.commands.manifests.text import format_closing_notes, format_manifests_result, format_patches

    return format_manifests_result(result) + format_closing_notes([result]) + format_patches([result])
