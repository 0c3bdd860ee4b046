"""Selects the problems of a Diagnosis that CI shows at a line of the repository, for SARIF, annotations and JUnit."""

from collections.abc import Sequence
from typing import NamedTuple

import click

from kubeproof.conformance.cli.repository import locate_finding
from kubeproof.conformance.report.diagnosis import Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.screen import format_problem
from kubeproof.conformance.report.together import diagnose_all
from kubeproof.conformance.run.results.verdict import Verdict

HARMLESS = Heading.HAZARD, Heading.WARNING
"""These get an alert although they fail no check."""
FAILING = (
    Heading.VIOLATED,
    Heading.FAILING_HAZARD,
    Heading.DIFFERS,
    Heading.MISSED,
    Heading.INVALID,
    Heading.OUTAGE,
    Heading.UNKNOWN,
)


class Alert(NamedTuple):
    """One cause, with the first result that has it."""

    problem: Problem
    presenter: AnyPresenter

    @property
    def category(self) -> str:
        """The verdict that the problem would cause alone, or else `hazard` or `warning`."""
        if self.problem.heading in (*HARMLESS, Heading.INVALID, Heading.UNKNOWN):
            return self.problem.heading.word
        return self.presenter.ci_verdict.value

    @property
    def level(self) -> str:
        """The severity, in the words of both SARIF and GitHub."""
        return "error" if self.category in (Verdict.VIOLATED, Verdict.INVALID) else "warning"

    def locate(self) -> tuple[str, int]:
        """Return the file and the line to change."""
        return locate_finding(self.presenter, next(iter(self.problem.places), None))

    def format_message(self) -> str:
        """Return the block of the terminal. CI has fields of its own for the first word and for one id."""
        sentence = self.problem.sentence
        if len(self.problem.ids) > 1:
            sentence += f" [{', '.join(self.problem.ids)}]"
        _, *explanation = format_problem(self.problem)
        return "\n".join([sentence, *map(click.unstyle, explanation)])


def list_alerts(presenters: Sequence[AnyPresenter]) -> list[Alert]:
    """Return an alert for each cause of a failure, each hazard and each warning, the worst first."""
    own = [Alert(problem, presenter) for presenter in presenters for problem in diagnose_all([presenter]).problems]
    own = [alert for alert in own if alert.problem.heading in HARMLESS or not alert.presenter.has_passed]
    alerts = []
    for problem in filter(_needs_alert, diagnose_all(presenters).problems):
        if origins := [alert for alert in own if alert.problem.kind == problem.kind]:
            alerts.append(Alert(problem, _find_origin(problem, origins)))
    return alerts


def _needs_alert(problem: Problem) -> bool:
    return problem.heading in HARMLESS or (problem.heading in FAILING and not problem.is_similar)


def _find_origin(problem: Problem, origins: Sequence[Alert]) -> AnyPresenter:
    """Return the result whose own problem agrees best with one that may stand for several."""
    files = {place.file for place in problem.places}

    def compare(alert: Alert) -> tuple[bool, ...]:
        own = alert.problem
        has_place = own.places[:1] == problem.places[:1] or alert.presenter.page_title in files
        return own.heading is problem.heading, has_place, own.sentence == problem.sentence, own.ids[:1] == problem.ids[:1]

    return max(origins, key=compare).presenter
