"""Writes results as JUnit XML for `--junit`, which most CI systems display as a test report.

Each result is a test case, with the text that `-v` would print for it. `violated` is a failure; `invalid` and `unknown` are
errors. A mutant that is refuted as expected passes, and a missing expected violation fails.
"""

from collections.abc import Sequence
from typing import BinaryIO
from xml.etree import ElementTree

from kubeproof.conformance.cli.alerts import list_alerts
from kubeproof.conformance.cli.repository import relate_to_root
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.terminal import escape

OUTCOMES = {Verdict.VIOLATED: "failure", Verdict.INVALID: "error", Verdict.UNKNOWN: "error"}


def write_junit(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    """Write the results as a test suite."""
    seconds = f"{sum(presenter.result.seconds for presenter in presenters):.3f}"
    outcomes = [OUTCOMES.get(presenter.ci_verdict) for presenter in presenters]
    counts = {f"{outcome}s": str(outcomes.count(outcome)) for outcome in ("failure", "error")}
    suite = ElementTree.Element("testsuite", {"name": "kubeproof", "tests": str(len(presenters)), "time": seconds, **counts})
    suite.extend(map(_make_case, presenters))
    ElementTree.ElementTree(suite).write(file, encoding="utf-8", xml_declaration=True)


def _make_case(presenter: AnyPresenter) -> ElementTree.Element:
    result = presenter.result
    name = make_printable(presenter.title)
    case = ElementTree.Element("testcase", classname=f"kubeproof.{result.kind}", name=name, time=f"{result.seconds:.3f}")
    text = escape(format_plain_text([presenter], is_verbose=True))
    if presenter.has_passed:
        ElementTree.SubElement(case, "system-out").text = text
        return case
    failure = ElementTree.SubElement(case, OUTCOMES[presenter.ci_verdict], type=result.verdict.value)
    failure.text = text
    if alerts := list_alerts([presenter]):
        worst = alerts[0]
        failure.set("message", make_printable(": ".join([*worst.problem.ids[:1], worst.problem.sentence])))
        if worst.problem.places:
            path, line = worst.locate()
            case.attrib |= {"file": make_printable(relate_to_root(path)), "line": str(line)}
    return case
