"""The loop that all checking commands share: check each input, print its result, and return one exit code.

A Report holds the user's choices of output and limits. It prints each result as text or JSON as soon as it is ready, applies
`--require`, and finally writes the files for CI.
"""

from __future__ import annotations

import json
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, TypeVar

import click

from kubeproof.conformance.cli.command import explain_foreign_file, note_rejection
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.requirements import Requirements
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.headings import format_verdict
from kubeproof.conformance.report.lines import detail, drop_repetitions, format_omitted, indent, make_printable, select_brief
from kubeproof.conformance.report.presenter import AnyPresenter, Present
from kubeproof.conformance.run.gaps import GapKind, Limit, name_reached_limits
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.progress import show_position
from kubeproof.conformance.run.properties import list_checked
from kubeproof.conformance.run.verdict import Result, Verdict, exit_code

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster

INTERNAL_ERROR = 4
Input = TypeVar("Input")


def print_note(text: str) -> None:
    """Tell the user something that is no result."""
    print_text([make_printable(text)], sys.stderr)


def count_inputs(subjects: Sequence[Input]) -> Iterator[Input]:
    """Yield some inputs, and show in the progress line which of them is being checked."""
    for number, subject in enumerate(subjects, 1):
        if len(subjects) > 1:
            show_position(f"input {number:,} of {len(subjects):,}")
        yield subject


def _may_be_wrong_file(result: Result) -> bool:
    """Return whether an input was rejected, or has had nothing to check."""
    if result.verdict is Verdict.UNKNOWN and not list_checked(result):
        return all(gap.kind in (GapKind.UNREAD, GapKind.UNCHECKED, GapKind.UNSETTLED) for gap in result.gaps)
    return result.verdict is Verdict.INVALID


def _format_foreign_file(result: Result) -> list[str]:
    """Return the text for a file that is meant for another command. Where this one has stumbled in it matters little."""
    is_about_other_file = result.input_error and result.input_error.where not in (result.subject, "--model")
    if not _may_be_wrong_file(result) or is_about_other_file:
        return []
    lines = explain_foreign_file(result.subject)
    if not lines:
        return []
    error = detail([f"reading it failed with: {result.message}"], "why reading failed")
    return [f"{format_verdict(result.verdict)}  {make_printable(result.subject)}", *indent([*lines, *error])]


ResultFile = tuple[Callable[[BinaryIO, Sequence[AnyPresenter]], None], BinaryIO]
"""The function that writes results in a format such as JUnit, and the open file."""


@dataclass(frozen=True, slots=True)
class Report:
    """The requested output of results (text or JSON, and files for other tools) and the limits for each input.

    `annotate` is called with each result immediately, but at the end with all those that share causes.
    """

    as_json: bool
    files: tuple[ResultFile, ...] = ()
    annotate: Callable[..., None] = lambda *_: None
    time_limit: float | None = None
    memory_limit: float | None = None
    required: Requirements = field(default_factory=Requirements)
    verbose: bool = False
    omitted: Counter[str] = field(default_factory=Counter)
    """What the text has lacked so far without `verbose`. Copies of a report share it."""
    said: set[str] = field(default_factory=set)
    """The lines that are printed only once. Copies share them, too."""
    advised: list[Result] = field(default_factory=list)
    """The results whose own text has said which limit to raise. Copies share it, too."""

    def make_limits(self) -> Limits:
        """Return the limits of the command line, which start now."""
        return Limits(self.time_limit, self.memory_limit)

    def make_execution(self, jobs: int | None = None, cluster: Cluster | None = None, out: Path | None = None) -> Execution:
        """Return how the jobs of the running command are executed."""
        resources = click.get_current_context().with_resource(ExitStack())
        return Execution(self.make_limits, resources, jobs, cluster, out, print_note)

    def run_all(self, *jobs: Job) -> int:
        """Run one job after the other, print each result immediately, and return the exit code of them all."""
        report = replace(self, required=self.required._replace(is_single=len(jobs) == 1))
        return report.end([report.print(job.run(self.make_limits()), job.present) for job in count_inputs(jobs)])

    def print(self, result: Result, present: Present = present) -> AnyPresenter:
        """Print a result, and return it as printed."""
        presenter = present(self.required.apply(result))
        self.show(presenter)
        return presenter

    def show(self, presenter: AnyPresenter) -> None:
        """Print a result to which the requirements have been applied."""
        if self.as_json:
            print(json.dumps(presenter.result.as_json()), flush=True)
        else:
            self.print_lines(_format_foreign_file(presenter.result) or presenter.format_text())
            if presenter.advise_on_size():
                self.advised.append(presenter.result)
        if not presenter.shares_causes:
            self.annotate(presenter)

    def print_together(
        self, results: Iterable[Result], format_all: Callable[[list[Result]], Iterable[str]]
    ) -> list[AnyPresenter]:
        """Print results that share one table, and return them as printed. JSON has each by itself."""
        if self.as_json:
            return [*map(self.print, results)]
        reported = [*map(self.required.apply, results)]
        self.print_lines(format_all(reported))
        presenters = [*map(present, reported)]
        self.annotate(*presenters)
        return presenters

    def print_lines(self, lines: Iterable[str]) -> None:
        """Print text for people: all of it if `verbose`, and nothing with JSON."""
        if not self.as_json:
            lines = drop_repetitions(lines, self.said)
            print_text(lines if self.verbose else select_brief(lines, self.omitted))

    def end(self, presenters: Sequence[AnyPresenter], appendix: Iterable[str] = ()) -> int:
        """Finish the output after all results, and return the exit code. The `appendix` is code to copy, so it comes last."""
        unmatched = self.required.report_unmatched([presenter.result for presenter in presenters])
        presenters = [*presenters, *map(self.print, unmatched)]
        results = [presenter.result for presenter in presenters]
        self.print_lines([*self._advise_on_limits(results), *format_omitted(self.omitted), *appendix])
        show_position("writing the results")
        self.annotate(*[presenter for presenter in presenters if presenter.shares_causes])
        if any(map(_may_be_wrong_file, results)):
            note_rejection()
        for write, file in self.files:
            write(file, presenters)
        has_internal_error = any(gap.kind is GapKind.INTERNAL_ERROR for result in results for gap in result.gaps)
        return INTERNAL_ERROR if has_internal_error else exit_code(presenter.ci_verdict for presenter in presenters)

    def _advise_on_limits(self, results: Sequence[Result]) -> Iterator[str]:
        values = {Limit.TIME: self.time_limit, Limit.MEMORY: self.memory_limit}
        given = [limit for limit, value in values.items() if value is not None]
        gaps = [gap for result in results if result not in self.advised for gap in result.gaps]
        if given and (limits := name_reached_limits(gaps, given)):
            yield f"next: the check is incomplete; run it again with a higher {limits}"
